// Removes what editors and clipboards add around a value, such as a secret.

extension String {
    /// The text without white space and byte order marks at its ends.
    package var withoutPadding: String {
        func isPadding(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isWhitespace || scalar == "\u{FEFF}" }
        var scalars = unicodeScalars.drop(while: isPadding)
        while scalars.last.map(isPadding) == true { scalars.removeLast() }
        return String(scalars)
    }
}
