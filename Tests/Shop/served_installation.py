"""The shop under `rfmd serve`. Its topics are in a data folder, except while it visits Kafka."""

import pathlib
import shutil
import signal

import broker
import embedded_log
from installation import FILES, Installation
from report import Report
from webhooks import Webhooks


class ServedInstallation(Installation):
    def __init__(self, folder: pathlib.Path, binary: pathlib.Path, report: Report) -> None:
        super().__init__(folder, binary, report, is_served=True)
        self.topics = embedded_log.Reader(self)
        # The data folder that the shop has just left, or None if it has left Kafka.
        self.former_data: str | None = None
        # The embedded log commits within milliseconds, so a scene is soon in place.
        self.scene_leads = [6, *self.scene_leads]

    def processes(self, *names: str) -> list[str]:
        return sorted({"serve" if name in ("daemon", "cockpit", "sender", "receiver") else name for name in names})

    def halt(self, how: signal.Signals) -> None:
        """The receiver runs by itself during a repair, because some shops never repeat a webhook."""
        self.services.pop("serve").stop(how)
        self.spawn("lone-receiver", "rfmd receive --config rfmd.yaml")

    def stop_receiving(self) -> None:
        if "lone-receiver" in self.services:
            self.stop("lone-receiver")

    def go_on(self) -> None:
        self.stop_receiving()
        self.spawn("serve", "rfmd serve --config rfmd.yaml")

    def point_at(self, topics: object, keys: dict) -> None:
        """Changes where the topics and the services' files are. `keys` says so in rfmd.yaml."""
        self.stop_receiving()
        self.leave_topics(topics)
        self.former_data = self.settings.get("data")
        settings = {key: value for key, value in self.settings.items() if key not in ("data", "kafka")}
        for section, key in FILES:
            settings[section].pop(key, None)
        for key, value in keys.items():
            settings[key] = settings[key] | value if key in settings else value
        self.write(settings)
        self.configure({})

    def change_to_kafka(self) -> None:
        """Without a data folder, the services' files would be where only the packaged units may write."""
        self.wait_for("the broker", broker.Reader(self.ports["broker"]).is_up)
        keys: dict[str, dict] = {"kafka": {"bootstrap": self.address("broker")}}
        for (section, key), name in FILES.items():
            keys.setdefault(section, {})[key] = str(self.folder / f"shop-{name}")
        self.point_at(broker.Reader(self.ports["broker"]), keys)

    def change_cluster(self, name: str, mirrors: bool) -> None:
        """No mirror reaches a data folder, so the restore has to bring the inputs."""
        self.point_at(embedded_log.Reader(self), {"data": f"{name}-data"})

    def end_former_cluster(self) -> None:
        if self.former_data:
            shutil.rmtree(self.folder / self.former_data)
        else:
            self.services.pop("broker").stop(signal.SIGKILL)
            for name in "snapshots", "cockpit", "deliver":
                shutil.rmtree(self.folder / f"shop-{name}")

    def lose_cluster(self) -> None:
        self.stop_receiving()
        self.leave_topics(embedded_log.Reader(self))
        for file in self.data.glob("log.db*"):
            file.unlink()

    def lose_data_folder(self) -> None:
        self.lose_cluster()
        shutil.rmtree(self.data)

    def send_again(self, records: list, webhooks: Webhooks) -> None:
        """The vendors send their webhooks again."""
        for record in sorted(records, key=lambda record: record.timestamp()):
            webhooks.repeat(record.value())
