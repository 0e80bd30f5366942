// Lists actions in a digest (a summary message for a chat). An action is a request from a playbook (an automated
// campaign) to contact one customer. Each action gets its own line, so that no action counts as delivered without being
// shown.
import Webhooks

extension ChatDigest {
    static let maxActions = 20
    /// The space available for action lines, in bytes. Together with the title and the link, this fits within the
    /// strictest chat's size limit.
    private static let actionBytes = 1_400

    /// Lists as many actions as fit, and always at least the first one.
    init(actions: [OutputEvent], names: [[UInt8]: Secret], for destination: Destination) {
        self.init()
        let words = ChatWording(destination: destination)
        var room = Self.actionBytes
        for event in actions {
            let line = Self.line(event, name: names[Array((event.customer ?? "").utf8)], words)
            room -= line.utf8.count + "\n• ".utf8.count
            if room < 0 && !actionLines.isEmpty { break }
            actionLines.append(line)
        }
    }

    private static func line(_ event: OutputEvent, name: Secret?, _ words: ChatWording) -> String {
        var line = words.subject(event.customer ?? "", name: name) + words.colon
        if let route = event.action?.route { line += "\(route.playbook.chatID) / \(route.arm.chatID)" }
        var details = event.parameters.map { ($0.name.chatID, $0.value.chatID) }
        if let favourite = event.stringField("favourite") {
            details.append((words.pick("favourite", "偏好"), favourite.chatID))
        }
        for (name, value) in details {
            let detail = " · " + name + words.colon + value
            if line.utf8.count + detail.utf8.count > actionBytes { return line + " …" }
            line += detail
        }
        return line
    }
}
