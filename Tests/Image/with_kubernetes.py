"""Follows the manual's page on Kubernetes with the shipped files. The broker is real, and demands a token."""

import contextlib
import json
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import time

import kubelet
import yaml
from images import IMAGE
from issuer import Issuer
from kafka_broker import KAFKA_TOOLS
from podman import command_line, podman
from processes import ROOT, TIMEOUT
from with_kafka import SASL_LISTENER, broker_with, tool

FILES = ROOT / "container/kubernetes"
PODS = ["rfmd-0", "rfmd-1", "rfmd-2", "rfmd-serve-0"]
# The pods reach this address of the scenarios' own network through slirp4netns.
HOST = "10.0.0.1"
LISTENERS = {key: value.replace("127.0.0.1:9094", f"{HOST}:9094") for key, value in SASL_LISTENER.items()}


class Operator:
    """Runs the page's commands in a copy of the files. Only `kubectl exec` is replaced, because it needs a kubelet."""

    def __init__(self, cluster, broker):
        self.cluster, self.broker, self.folder = cluster, broker, cluster.folder / "files"
        shutil.copytree(FILES, self.folder)
        self.lines = (ROOT / "docs/operate/kubernetes.md").read_text().replace("\\\n", "").splitlines()

    def edit(self, name, old, new):
        text = (self.folder / name).read_text()
        assert text.count(old) == 1, (name, old)
        (self.folder / name).write_text(text.replace(old, new))

    def run(self, phrase):
        """Runs the page's first command that contains the phrase."""
        commands = (each.strip() for each in self.lines if re.match(r" *(kubectl|kafka|printf)", each))
        line = next(each for each in commands if phrase in each)
        print(time.strftime("%T"), line, flush=True)
        podman_exec = shlex.join(command_line("exec", "-i"))
        line = re.sub(r"kubectl -n rfmd exec (-i )?(\S+) --", podman_exec + r" \2-rfmd", line)
        path = f"{kubelet.TOOLS}:{KAFKA_TOOLS}:{self.broker.environment['PATH']}"
        result = subprocess.run(
            line, shell=True, cwd=self.folder, input="", capture_output=True, text=True, timeout=TIMEOUT,
            env=self.broker.environment | {"KUBECONFIG": self.cluster.environment["KUBECONFIG"], "PATH": path})
        assert result.returncode == 0 and "Warning:" not in result.stderr, f"{line}:\n{result.stdout}{result.stderr}"
        return result.stdout

    def apply(self, pods=PODS, command="apply -k"):
        def is_rolled_out():
            sets = self.cluster.get("statefulsets")["items"]
            revisions = {each["status"].get("updateRevision") for each in sets}
            ready = [
                pod["metadata"]["name"] if pod["metadata"]["labels"]["controller-revision-hash"] in revisions
                and kubelet.is_reported_ready(pod) and "deletionTimestamp" not in pod["metadata"] else None
                for pod in self.cluster.get("pods")["items"]]
            return ready == pods and all(
                each["status"].get("observedGeneration") == each["metadata"]["generation"] for each in sets)

        self.run(command)
        self.cluster.wait_for("the rollout", is_rolled_out)
        self.run("rollout status")

    def await_count(self, condition, count):
        def found():
            return subprocess.run(
                command_line("exec", "rfmd-serve-0-rfmd", "rfmd", "query", "--count", condition), capture_output=True,
                text=True, timeout=TIMEOUT).stdout.strip()

        self.cluster.wait_for(f"{count} customers with {condition}", lambda: found() == str(count))

    def await_health(self):
        check = command_line("exec", "rfmd-0-rfmd", "rfmd", "status", "--check")
        self.cluster.wait_for("the group's health", lambda: subprocess.run(check, capture_output=True).returncode == 0)


def send_history(broker):
    """400 customers order for a year, which is enough for a fit. Customer n spends 1,000 + 30 n euros in all."""
    lines = []
    for n in range(1, 401):
        days = range(360 - n % 90, 0 if n % 3 else n % 250, -(15 + n % 60))
        for day in days:
            lines.append(json.dumps({
                "type": "purchase", "event_id": f"e{n}-{day}", "customer_id": f"c{n}", "order_id": f"o{n}-{day}",
                "amount": 1_000 + 30 * n - 10 * (len(days) - 1) if day == days[0] else 10,
                "occurred_at": time.strftime("%FT%TZ", time.gmtime(time.time() - day * 86_400))}))
    tool(broker, "console-producer", "--topic shop.events", "\n".join(lines))


def rules(percent):
    rungs = [{"name": "top", "when": f"spend_total > percentile(spend_total, {percent})"}, {"name": "rest"}]
    return f"ladders: {json.dumps([{'name': 'worth', 'rungs': rungs}])}\n"


def sign_in_through_the_sidecar(operator, issuer):
    """The sidecar runs in rfmd's own image, and prints a token that is in the Secret."""
    issuer.seconds = 3 * 3_600
    (operator.folder / "issued").write_text(issuer.token()["access_token"])
    (operator.folder / "client-id").write_text("from-a-secret")
    operator.edit("kustomization.yaml", "files: []", "files: [issued, client-id]")
    operator.edit("kustomization.yaml", "# - { path: token-sidecar", "- { path: token-sidecar")
    operator.edit("token-sidecar.yaml", "registry.example/kafka-token:1", IMAGE)
    operator.edit("token-sidecar.yaml", "[/opt/msk/token, eu-central-1]", "[cat, /run/secrets/rfmd/issued]")
    mount = "- { name: token, mountPath: /run/kafka }"
    secrets = "- { name: secrets, mountPath: /run/secrets/rfmd }"
    operator.edit("token-sidecar.yaml", mount, f"{mount}\n            {secrets}")
    properties = {
        "security.protocol": "sasl_plaintext", "sasl.mechanism": "OAUTHBEARER",
        "client.software.name": {"file": "/run/secrets/rfmd/client-id"}}
    operator.edit("rfmd.yaml", '"kafka.kafka:9092"', "\n  ".join([
        f'"{HOST}:9094"', f"properties: {json.dumps(properties)}", "token: { file: /run/kafka/token }"]))


def test_kubernetes_file_has_the_settings_of_init():
    written = yaml.safe_load(podman("run", "--rm", "--network", "none", IMAGE, "init", "-", "--currency", "EUR"))
    shipped = yaml.safe_load((FILES / "rfmd.yaml").read_text())
    for key in "kafka", "time", "http", "services", "cockpit":
        del written[key]
    for key in "snapshots", "deliver":
        written[key] = shipped[key] | {name: value for name, value in written[key].items() if name != "folder"}
    assert written == {key: shipped.get(key) for key in written}, written


def test_kubernetes():
    subprocess.run(["ip", "address", "replace", f"{HOST}/32", "dev", "lo"], check=True)
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rfmd-image-")))
        issuer = stack.enter_context(Issuer(folder, "rfmd", "unused"))
        stack.callback(issuer.shutdown)
        broker = stack.enter_context(broker_with(LISTENERS | issuer.broker_settings, issuer.java_option))
        tool(broker, "topics", "--create --topic shop.events")
        send_history(broker)
        cluster = stack.enter_context(kubelet.running_cluster(folder))
        operator = Operator(cluster, broker)
        image = f"localhost/{IMAGE}, newTag: latest"
        operator.edit("kustomization.yaml", "registry.example/rfmd, newTag: 0.8.0", image)
        sign_in_through_the_sidecar(operator, issuer)
        operator.run("create namespace")
        operator.run("label namespace")
        cluster.kubectl("-n", "rfmd", "create", "serviceaccount", "rfmd")
        refusal = cluster.kubectl("-n", "rfmd", "run", "unrestricted", f"--image={IMAGE}", check=False)
        assert refusal == "", "the policy is not enforced"
        operator.apply()
        operator.await_health()
        status = operator.run("rfmd status")
        assert all(name in status for name in PODS), status
        operator.run("kafka-console-producer")
        profile = json.loads(operator.run("kafka-console-consumer").splitlines()[-1])
        assert profile["customer_id"] and profile["tier"], profile
        assert "http://127.0.0.1:9470/enter?token=" in operator.run("cockpit link")
        operator.await_count("fitted", 400)
        operator.await_count("spend_total == 1055", 1)

        # Every daemon comes back with an empty volume, and the fit lacks the new percentile.
        operator.edit("rfmd.yaml", "preset: adaptive\n", "preset: adaptive\n" + rules(77))
        operator.apply(command="rfmd validate")
        operator.await_count('worth == "top"', 92)
        operator.await_health()

        operator.run("rfmd backup")
        operator.edit("kustomization.yaml", "# - { path: maintenance", "- { path: maintenance")
        operator.apply(["rfmd-serve-0"])
        for claim in "data", "backups":
            for path in (folder / f"volumes/{claim}-rfmd-serve-0").iterdir():
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        operator.run("rfmd restore")
        operator.edit("kustomization.yaml", "- { path: maintenance", "# - { path: maintenance")
        operator.apply()
        operator.await_count('worth == "top"', 92)
        backups = folder / "volumes/backups-rfmd-serve-0/rfmd"
        cluster.wait_for("the nightly backup", lambda: list(backups.glob("*.rfmbackup")))
        assert "rfmd_backup_scheduled" not in podman("exec", "rfmd-0-rfmd", "curl", "-s", "127.0.0.1:9469/metrics")
