// Searches long texts quickly. `String.contains` compares characters, which takes seconds for all of the sources.
import Glibc

extension String {
    package func containsBytes(of text: String) -> Bool { withCString { strstr($0, text) != nil } }
}
