// The release that this program belongs to.

/// The program's version, released on `programDate`.
package let programVersion = "0.8.0"
package let programDate = "2027-01-09"
