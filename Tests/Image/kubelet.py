"""A Kubernetes cluster without a node: conda-forge's control plane, and a stand-in for the kubelet that runs each pod
with Podman. Like a kubelet, it prepares the volumes, runs the probes, reports readiness, and stops a deleted pod."""

import base64
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import threading
import time
import traceback
from collections.abc import Iterator

from podman import WORK, attempt, podman
from processes import TIMEOUT, Service, wait_for

TOOLS = WORK / "kubernetes/bin"
NAMESPACE = "rfmd"
# slirp4netns gives every pod this address, on which a listener on the loopback address is not reached.
POD_ADDRESS = "10.0.2.100"


def install_control_plane() -> None:
    if (TOOLS / "kube-apiserver").exists():
        return
    assert shutil.which("micromamba"), "the Kubernetes scenario needs micromamba, which installs from conda-forge"
    packages = ["kubernetes-server=1.34", "kubernetes-client=1.34", "etcd"]
    subprocess.run(["micromamba", "create", "-q", "-y", "-p", TOOLS.parent, "-c", "conda-forge", *packages], check=True)


class Cluster:
    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.folder, self.pods, self.failure, self.is_running = folder, {}, None, True
        self.environment = os.environ | {"KUBECONFIG": str(folder / "kubeconfig"), "HOME": str(folder)}
        subprocess.run(["openssl", "genrsa", "-out", folder / "accounts.key", "2048"], check=True, capture_output=True)
        (folder / "tokens.csv").write_text("invented,admin,1,system:masters\n")
        (folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": "https://127.0.0.1:6443", "certificate-authority": str(folder / "certs/apiserver.crt")}}],
            "users": [{"name": "test", "user": {"token": "invented"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

        def start(name: str, options: str) -> None:
            stack.callback(Service(name, f"{TOOLS / name} {options}", folder, self.environment).crash)

        start("etcd", "--data-dir etcd --unsafe-no-fsync")
        start("kube-apiserver", """--etcd-servers http://127.0.0.1:2379 --cert-dir certs --bind-address 127.0.0.1 \
            --advertise-address 10.0.0.1 --service-cluster-ip-range 10.96.0.0/24 --token-auth-file tokens.csv \
            --service-account-issuer test --service-account-key-file accounts.key \
            --service-account-signing-key-file accounts.key""")
        wait_for("the API server", lambda: self.kubectl("get", "--raw", "/readyz", check=False) == "ok", every=1)
        start("kube-controller-manager", """--kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
            --controllers statefulset,serviceaccount,disruption""")
        thread = threading.Thread(target=self.act_as_kubelet)
        thread.start()
        stack.callback(thread.join)
        stack.callback(setattr, self, "is_running", False)

    def kubectl(self, *arguments: str, stdin: str = "", check: bool = True) -> str:
        result = subprocess.run(
            [TOOLS / "kubectl", *arguments], env=self.environment, input=stdin, capture_output=True, text=True,
            timeout=TIMEOUT)
        assert not check or result.returncode == 0, f"{arguments}: {result.stderr}"
        return result.stdout

    def get(self, *words: str) -> dict:
        return json.loads(self.kubectl("-n", NAMESPACE, "get", *words, "-o", "json"))

    def act_as_kubelet(self) -> None:
        try:
            while self.is_running:
                for pod in self.get("pods")["items"]:
                    self.synchronise(pod)
                time.sleep(2)
        except Exception:
            self.failure = traceback.format_exc()

    def synchronise(self, pod: dict) -> None:
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        if "deletionTimestamp" in pod["metadata"]:
            self.stop(pod)
            return
        if self.pods.get(name) != uid:
            self.start(pod)
        containers = pod["spec"]["containers"]
        for container in containers:
            assert inspect(pod, container, "Running") == "true", f"{name} has ended:\n{log(name, container['name'])}"
        is_ready = all(passes(pod, each, "readinessProbe") for each in containers)
        assert not is_ready or all(passes(pod, each, "livenessProbe") for each in containers), f"{name} is not live"
        if is_ready == is_reported_ready(pod):
            return
        conditions = [{"type": "Ready", "status": str(is_ready)}]
        status = json.dumps({"status": {"phase": "Running", "conditions": conditions}})
        self.kubectl("-n", NAMESPACE, "patch", "pod", name, "--subresource=status", "--type=merge", "-p", status)

    def start(self, pod: dict) -> None:
        name, spec = pod["metadata"]["name"], json.loads(json.dumps(pod["spec"]))
        # The API server would delete a pod without a node at once.
        binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}, "target": {"name": "node"}}
        self.kubectl("-n", NAMESPACE, "create", "-f", "-", stdin=json.dumps(binding))
        # Podman knows neither fsGroup nor the modes of a Secret, and would turn a probe into a timer of systemd.
        spec["volumes"] = [
            {"name": volume["name"], "hostPath": {"path": str(self.prepare(pod, volume)), "type": "Directory"}}
            for volume in spec["volumes"]]
        for container in spec["containers"]:
            container["imagePullPolicy"] = "Never"
            for key in "livenessProbe", "readinessProbe", "ports":
                container.pop(key, None)
        file = self.folder / f"{name}.yaml"
        file.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec | {"restartPolicy": "Never"}}))
        podman("kube", "play", "--network", "slirp4netns", file)
        self.pods[name] = pod["metadata"]["uid"]

    def prepare(self, pod: dict, volume: dict) -> pathlib.Path:
        """Returns the volume's folder, with the owners, modes and links that a kubelet gives it."""
        claim = volume.get("persistentVolumeClaim", {}).get("claimName")
        folder = self.folder / "volumes" / (claim or f"{pod['metadata']['uid']}-{volume['name']}")
        if folder.exists():
            return folder
        group = pod["spec"]["securityContext"]["fsGroup"]
        folder.mkdir(parents=True)
        os.chown(folder, 0, group)
        folder.chmod(0o2777 if "emptyDir" in volume else 0o2775)
        files, source = {}, volume.get("configMap") or volume.get("secret")
        if "configMap" in volume:
            files = {key: text.encode() for key, text in self.get("configmap", source["name"])["data"].items()}
        elif "secret" in volume:
            data = self.get("secret", source["secretName"]).get("data", {})
            files = {key: base64.b64decode(text) for key, text in data.items()}
        if source:
            (folder / "..1").mkdir()
            (folder / "..data").symlink_to("..1")
        for name, content in files.items():
            (folder / "..1" / name).write_bytes(content)
            (folder / "..1" / name).chmod(source["defaultMode"] | 0o440)
            (folder / name).symlink_to(f"..data/{name}")
        return folder

    def stop(self, pod: dict) -> None:
        name = pod["metadata"]["name"]
        if self.pods.pop(name, None):
            containers = pod["spec"]["containers"]
            names = [f"{name}-{each['name']}" for each in containers]
            # `podman stop` would signal a container again once another of its pod has ended.
            podman("kill", "--signal", "TERM", *names)
            wait_for(
                f"{name} to stop", lambda: all(inspect(pod, each, "Running") == "false" for each in containers),
                seconds=pod["spec"]["terminationGracePeriodSeconds"], every=1)
            for each in containers:
                code = inspect(pod, each, "ExitCode")
                assert code == "0", f"{each['name']} in {name} has exited with {code}:\n{log(name, each['name'])}"
            podman("pod", "rm", "--force", "--time", "0", name)
        self.kubectl("-n", NAMESPACE, "delete", "pod", name, "--force", "--wait=false")

    def wait_for(self, what: str, condition) -> None:
        def is_met() -> object:
            assert self.failure is None, self.failure
            return condition()

        wait_for(what, is_met, seconds=3 * TIMEOUT, every=2)


def is_reported_ready(pod: dict) -> bool:
    return any((each["type"], each["status"]) == ("Ready", "True") for each in pod["status"].get("conditions", []))


def inspect(pod: dict, container: dict, field: str) -> str:
    name = f"{pod['metadata']['name']}-{container['name']}"
    return podman("container", "inspect", "--format", "{{.State." + field + "}}", name)


def log(pod: str, container: str = "rfmd") -> str:
    result = attempt("logs", f"{pod}-{container}")
    return result.stdout + result.stderr


def passes(pod: dict, container: dict, probe: str) -> bool:
    if probe not in container:
        return True
    request = container[probe]["httpGet"]
    (port,) = (each["containerPort"] for each in container["ports"] if each["name"] == request["port"])
    name, url = f"{pod['metadata']['name']}-{container['name']}", f"http://{POD_ADDRESS}:{port}{request['path']}"
    return attempt("exec", name, "curl", "--silent", "--fail", "--noproxy", "*", url).returncode == 0


@contextlib.contextmanager
def running_cluster(folder: pathlib.Path) -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        cluster = Cluster(folder, stack)
        try:
            yield cluster
        except Exception:
            for name in cluster.pods:
                print(f"{name}:\n{log(name)[-3_000:]}")
            raise
