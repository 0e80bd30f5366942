// Receives decoded events in place of the rules engine, for commands that store events and apply them later.
import Codec
import Engine

package struct EventCollector {
    /// Whether an imported order is backdated to when it was placed (see `RecordDecoder.backdateImportedOrder`).
    let backdatesImportedOrders: Bool
    /// Receives each decoded event. The event is valid only during the call.
    let receive: (EngineInput) -> Void
    /// Receives each erasure or merge step, along with the customer id.
    package let receiveControl: (ControlRecord, UnsafeRawBufferPointer) -> Void

    package init(
        backdatesImportedOrders: Bool, receive: @escaping (EngineInput) -> Void,
        receiveControl: @escaping (ControlRecord, UnsafeRawBufferPointer) -> Void = { _, _ in }
    ) {
        self.receiveControl = receiveControl
        (self.backdatesImportedOrders, self.receive) = (backdatesImportedOrders, receive)
    }
}
