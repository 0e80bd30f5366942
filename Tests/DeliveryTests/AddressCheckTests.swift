// Tests the address and URL checks as pure functions. Nothing here opens a socket or resolves a name.
import HTTPClient
import Testing

@Suite struct AddressCheckTests {
    private func problem(_ text: String, isEncrypted: Bool) throws -> String? {
        AddressCheck.problem(with: try #require(AddressCheck.address(text)), isEncrypted: isEncrypted)
    }

    @Test(arguments: [
        "127.0.0.1", "0x7f000001", "::1", "10.1.2.3", "172.31.0.1", "192.168.0.1", "100.64.0.1", "fd00::1", "fe80::1",
        "169.254.169.254", "0.0.0.0", "::ffff:10.1.2.3", "64:ff9b::10.1.2.3", "2002:a01:203::", "198.18.0.1",
        "240.0.0.1", "192.0.2.1", "198.51.100.1", "203.0.113.1", "2001:db8::1", "3fff:fff::1", "100::1", "100:0:0:1::1",
        "5f00::1", "2001:1ff::1", "64:ff9b:1:a01:2:300:808:808",
    ])
    func theseAddressesAreNotPublic(text: String) throws {
        #expect(!AddressCheck.isPublic(try #require(AddressCheck.address(text))))
    }

    @Test(arguments: ["172.32.0.1", "8.8.8.8", "2606:4700::1111", "::ffff:8.8.8.8", "64:ff9b::8.8.8.8", "2001:200::1"])
    func theseAddressesArePublic(text: String) throws {
        #expect(AddressCheck.isPublic(try #require(AddressCheck.address(text))))
    }

    @Test(arguments: [
        "169.254.0.0", "169.254.169.254", "169.254.255.255", "fe80::1", "febf::1", "::ffff:169.254.169.254",
        "::169.254.169.254", "64:ff9b::169.254.169.254", "64:ff9b:1::169.254.169.254", "fd00:ec2::254",
        "100.100.100.200", "::ffff:100.100.100.200", "64:ff9b::100.100.100.200", "224.0.0.1", "239.255.255.255",
        "255.255.255.255", "ff02::1", "0.0.0.0", "::", "::ffff:0.0.0.0",
    ])
    func addressIsRefused(text: String) throws {
        for isEncrypted in [false, true] {
            #expect(try problem(text, isEncrypted: isEncrypted)?.hasSuffix("to which rfmd sends nothing") == true)
        }
    }

    @Test(arguments: [
        "127.0.0.1", "127.255.0.1", "::1", "10.1.2.3", "172.16.0.0", "172.31.255.255", "192.168.1.1", "100.64.0.0",
        "100.127.255.255", "100.100.100.201", "fc00::1", "fd00:ec2::253", "::ffff:10.0.0.1",
    ])
    func localAddressAllowsPlainHTTP(text: String) throws {
        for isEncrypted in [false, true] { #expect(try problem(text, isEncrypted: isEncrypted) == nil) }
    }

    @Test(arguments: [
        "203.0.113.5", "169.253.255.255", "169.255.0.0", "172.15.255.255", "172.32.0.0", "100.63.255.255",
        "100.128.0.0", "223.255.255.255", "2001:db8::1", "2001:db8::169.254.1.1", "fe00::1", "fec0::1",
        "::ffff:203.0.113.5", "64:ff9b::203.0.113.5", "64:ff9b::10.0.0.1",
    ])
    func publicAddressNeedsHTTPS(text: String) throws {
        #expect(try problem(text, isEncrypted: true) == nil)
        #expect(try problem(text, isEncrypted: false)?.hasSuffix("use https") == true)
    }

    @Test(arguments: [
        "https://erp.example/in?token=a%20b", "HTTPS://erp.example", "http://erp:8080/", "http://[::1]:80/",
        "https://user:word@203.0.113.5/", "http://10.0.0.1", "https://erp.example/客户",
    ])
    func urlIsAccepted(url: String) { #expect(WebPool.problem(withURL: url) == nil) }

    @Test(arguments: [
        ("", "must start with"), ("erp.example/hush", "must start with"), ("ftp://erp.example/hush", "must start with"),
        ("https://erp.example/hush hush", "a space"), ("https://erp.example/hush\0", "control character"),
        ("https://", "not valid"), ("https://erp.example:99999/hush", "not valid"), ("https://[::1/hush", "not valid"),
        ("http://203.0.113.5/hush", "use https"), ("https://169.254.169.254/hush", "link-local"),
        ("https://erp.example@169.254.169.254./hush", "link-local"), ("https://2852039166/hush", "link-local"),
        ("https://0xa9.0xfe.1.1/hush", "link-local"), ("https://[fe80::1%25eth0]/hush", "link-local"),
        ("https://[fd00:ec2::254]/hush", "metadata"), ("https://%32852039166/hush", "link-local"),
    ])
    func urlIsRefusedWithoutBeingQuoted(url: String, reason: String) throws {
        let problem = try #require(WebPool.problem(withURL: url))
        #expect(problem.contains(reason))
        #expect(!["hush", "erp", "254", "203"].contains { problem.contains($0) })
    }
}
