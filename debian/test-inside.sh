#!/bin/bash
# Runs as root in the container that test.sh boots, and uses the package as an operator does. The container shares the
# network of its host, so no service here may use a well-known port.
# shellcheck source=debian/test-common.sh
. /test/common.sh
property() { systemctl show --property="$1" --value rfmd; }
waits() { isnew rfmd "$1" && [ -n "$(property StatusText)" ]; }
# Prints the first code block in the manual's page on security that contains a text.
manual() { awk -v text="$1" '/^ *```/ { if (inside && index(block, text)) { printf "%s", block; exit } inside = !inside; block = ""; next }
    { sub(/^    /, ""); block = block $0 "\n" }' /usr/share/doc/rfmd/operate/secure.md; }
answers() { curl --silent --fail --output /dev/null --unix-socket /run/rfmd-cockpit/socket "http://localhost$1"; }
counts() { [ "$(rfmd query --count 2>&1)" = "$1" ]; }
# After a fit, the cockpit is busy for a moment. The unit would try again only after five minutes.
reports() { systemctl reset-failed rfmd-report.service; systemctl restart rfmd-report.service; } 2> /dev/null

now="it installs, with what it needs, where there is no Swift"
not command -v swift
apt-get update -q > /test/apt.log
install /test/rfmd.deb
rfmd version
ok

now="the user exists, and the service is neither enabled nor started"
getent passwd rfmd
is "$(systemctl is-enabled rfmd || true)" disabled
is "$(systemctl is-active rfmd || true)" inactive
ok

now="the unit verifies"
is "$(systemd-analyze verify rfmd.service rfmd-serve.service rfmd-cockpit.service rfmd-deliver.service rfmd-receive.service 'rfmd-list@a.service' 'rfmd-list@a.timer' rfmd-fit.service rfmd-fit.timer rfmd-report.service rfmd-report.timer rfmd-backup.service rfmd-backup.timer 2>&1)" ""
ok

now="without a daemon, a scheduled fit is skipped and does not fail"
systemctl start rfmd-fit.service
is "$(systemctl is-active rfmd-fit.service || true)" inactive
ok

now="manual, completions and documentation are found, and the example configuration is valid"
man -w rfmd
ls /usr/share/bash-completion/completions/rfmd /usr/share/zsh/vendor-completions/_rfmd /usr/share/fish/vendor_completions.d/rfmd.fish /usr/share/doc/rfmd/copyright \
    /usr/share/doc/rfmd/README.md /usr/share/doc/rfmd/operate/monitor.md /usr/share/doc/rfmd/concepts/glossary.md \
    /usr/share/doc/rfmd/changelog.gz /usr/share/doc/rfmd/images/overview.png /usr/share/doc/rfmd/examples/orders.py \
    /usr/share/rfmd/rfmd.rules.yml /usr/share/rfmd/rfmd.json /usr/share/rfmd/rfmd.schema.json \
    /usr/share/rfmd/manual/index.html /usr/share/rfmd/manual/zh/index.html /usr/share/rfmd/manual/search-index.js
# Alert rules of earlier releases link to this path.
grep -q RfmdDown /usr/share/doc/rfmd/tasks/monitor.md
rfmd validate > /dev/null
ok

now="the demo runs"
rfmd demo --duration 10s > /test/demo.log 2>&1 || { cat /test/demo.log; false; }
tail -n 3 /test/demo.log
ok

now="an upgrade keeps a configuration that nobody has edited"
cp /etc/rfmd/rfmd.yaml /test/example.yaml
install /test/next.deb
cmp /etc/rfmd/rfmd.yaml /test/example.yaml
apt-get install -y -q --allow-downgrades /test/rfmd.deb > /test/apt.log 2>&1
ok

now="a wrong configuration ends the service, and no upgrade"
echo "no: configuration" > /etc/rfmd/rfmd.yaml
not systemctl start rfmd 2> /dev/null
is "$(property ExecMainStatus)" 78
install /test/next.deb
is "$(cat /etc/rfmd/rfmd.yaml)" "no: configuration"
apt-get install -y -q --allow-downgrades -o Dpkg::Options::=--force-confold /test/rfmd.deb > /test/apt.log 2>&1
ok

now="an upgrade keeps configuration and state, and restarts the service in order"
{ sed 's/localhost:9092/127.0.0.1:1/' /test/example.yaml; echo 'cockpit: { listen: "127.0.0.1:0" }'; echo "instance: mine"; } > /etc/rfmd/rfmd.yaml
rfmd validate > /dev/null
systemctl start --no-block rfmd
within waits 0
is "$(systemctl is-active rfmd-fit.timer)" active
systemctl start rfmd-cockpit
cockpit="$(systemctl show --property=MainPID --value rfmd-cockpit)"
before="$(property MainPID)"
property StatusText
echo "a customer" > /var/lib/rfmd/snapshots/kept
install /test/next.deb
within waits "$before"
is "$(readlink "/proc/$(property MainPID)/exe")" /usr/bin/rfmd
within isnew rfmd-cockpit "$cockpit"
journalctl --no-pager --unit=rfmd --grep="Stopped rfmd.service"
is "$(tail -n 1 /etc/rfmd/rfmd.yaml)" "instance: mine"
is "$(cat /var/lib/rfmd/snapshots/kept)" "a customer"
is "$(systemctl is-active rfmd-serve || true)" inactive
ok

now="a reload comes to the daemon, whose refusal ends it"
not systemctl reload rfmd 2> /dev/null
journalctl --no-pager --unit=rfmd --grep="code=config_rejected"
is "$(systemctl is-active rfmd)" active
ok

now="the unchanged unit signs in to a mock of Amazon MSK with the manual's script and invented keys"
systemctl stop rfmd rfmd-cockpit
install python3-venv
manual aws-msk-iam | PIP_NO_INDEX=1 PIP_FIND_LINKS=/test/wheels bash -e > /dev/null
python3 /test/msk.py invented-secret > /test/msk.log &
msk=$!
within test -s /test/msk.log
cp /etc/default/rfmd /test/default 2> /dev/null || : > /test/default
printf 'AWS_ACCESS_KEY_ID=INVENTED\nAWS_SECRET_ACCESS_KEY=invented-secret\nAWS_EC2_METADATA_DISABLED=true\n' >> /etc/default/rfmd
{
    manual "command: [" | sed -e "s/bootstrap: .*/bootstrap: \"127.0.0.1:$(head -n 1 /test/msk.log)\"/" -e s/sasl_ssl/sasl_plaintext/
    echo "inputs: [{ topic: shop.events }]"
} > /etc/rfmd/rfmd.yaml
systemctl start --no-block rfmd
within grep -q accepted /test/msk.log
not grep refused /test/msk.log
not logged rfmd "code=token_not_renewed|aHR0cHM6"
systemctl stop rfmd
kill "$msk"
cp /test/default /etc/default/rfmd
ok

now="Postfix runs, delivers only locally, and listens on no port"
# The package must not start it before it is configured.
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
printf 'postfix postfix/main_mailer_type select Local only\npostfix postfix/mailname string shop.test\n' | debconf-set-selections
install postfix curl iproute2
rm /usr/sbin/policy-rc.d
postconf master_service_disable=inet default_transport=error relay_transport=error myhostname=shop.test mydestination=shop.test
useradd mei
# Debian 13 has renamed the unit of the default instance.
systemctl start postfix@- 2> /dev/null || systemctl start postfix
not grep master <<< "$(ss --listening --tcp --udp --numeric --processes)"
ok

now="the daemon becomes ready with a Kafka credential that is set up as the manual says"
systemctl stop rfmd rfmd-cockpit
{ echo "editor() { cat /test/password > \"\$1\"; }"; manual "editor /etc"; manual LoadCredential; } > /test/secure.sh
(cd /test && bash -e secure.sh)
{
    manual sasl.password | sed "s/bootstrap: .*/bootstrap: \"$(cat /test/bootstrap)\"/"
    cat <<'YAML'
inputs: [{ topic: shop.events }]
preset: adaptive
cockpit:
  listen: "127.0.0.1:0"
  lists: [{ name: call-today, sort: "-spend(90d)", limit: 7, mail: [mei@shop.test] }]
  report: { mail: [mei@shop.test] }
instance: mine
YAML
} > /etc/rfmd/rfmd.yaml
systemctl reset-failed
systemctl start rfmd
within logged rfmd code=ready
ok

now="the cockpit answers, also to commands that have no credential"
systemctl start rfmd-cockpit
within answers /readyz
within counts 400
rfmd cockpit link > /dev/null
ok

now="the daemon makes the first fit, and the timer's unit finds it on the broker"
within logged rfmd code=fit_in_force
systemctl start rfmd-fit.service
within logged rfmd-fit "stays in force"
ok

now="the timer's unit publishes a refit that is due"
# The daemon does not reload this rule, so only the unit sees that the fit lacks its percentile.
cp /etc/rfmd/rfmd.yaml /test/before-refit.yaml
echo 'tags: [{ name: top, when: "spend(200d) > percentile(spend(200d), 77)" }]' >> /etc/rfmd/rfmd.yaml
systemctl start rfmd-fit.service
within logged rfmd-fit "Published the fit"
cat /test/before-refit.yaml > /etc/rfmd/rfmd.yaml
ok

now="the monthly report is mailed, and its timer is off until it is enabled"
is "$(systemctl is-enabled rfmd-report.timer || true)" disabled
within reports
within grep -qs "^Subject: Monthly report" /var/mail/mei
rm /var/mail/mei
ok

now="the list is delivered by mail, with the cockpit and without it"
systemctl start rfmd-list@call-today.service
within grep -qs "^Subject: .*call-today" /var/mail/mei
rm /var/mail/mei
systemctl stop rfmd-cockpit
systemctl start rfmd-list@call-today.service
within grep -qs "^Subject: .*call-today" /var/mail/mei
systemctl start rfmd-cockpit
ok

now="a list that is not configured fails without retries"
not systemctl start rfmd-list@absent.service 2> /dev/null
is "$(systemctl is-active rfmd-list@absent.service || true)" failed
ok

now="the sender delivers a profile that root queues, signed with a credential"
is "$(systemctl is-enabled rfmd-deliver || true)" disabled
# The receiver listens on a free loopback port, and prints that port and the headers of each request.
cat > /test/receiver.pl <<'PERL'
use IO::Socket::INET;
$| = 1;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1", Listen => 64) or die;
print $server->sockport, "\n";
while (my $client = $server->accept) {
    my $length = 0;
    while (<$client>) { last if /^\r$/; print; $length = $1 if /^content-length: (\d+)/i }
    read $client, my $body, $length;
    print $client "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
}
PERL
perl /test/receiver.pl > /test/received &
receiver=$!
within test -s /test/received
(umask 077 && echo "whsec_$(head -c 32 /dev/urandom | base64)" > /etc/rfmd/credentials/erp)
printf '[Service]\nLoadCredential=erp:/etc/rfmd/credentials/erp\n' \
    > /etc/systemd/system/rfmd-deliver.service.d/erp.conf
sed -i "/^instance: mine/i deliver: { listen: \"127.0.0.1:0\" }\ndestinations: [{ name: erp, kind: webhook, url: \"http://127.0.0.1:$(head -n 1 /test/received)/\", secrets: [{ credential: erp }] }]" /etc/rfmd/rfmd.yaml
systemctl daemon-reload
systemctl start rfmd-deliver
within counts 400
within rfmd deliver sync erp
within grep -q "^webhook-signature: v1," /test/received
not logged rfmd-deliver "has applied the configuration"
systemctl reload rfmd
within logged rfmd-deliver "has applied the configuration"
systemctl reload rfmd-deliver
is "$(find /var/lib/rfmd-deliver ! -user rfmd)" ""
kill "$receiver"
ok

now="the nightly backup does nothing until it has a folder, and then keeps the newest private files"
is "$(systemctl is-active rfmd-backup.timer)" active
systemctl start rfmd-backup.service
is "$(ls /var/lib/rfmd-backup)" ""
command install -d -o rfmd -g rfmd /srv/backup
sed -i "/^instance: mine/i backup: { folder: /srv/backup, keep: 1 }" /etc/rfmd/rfmd.yaml
systemctl start rfmd-backup.service
systemctl start rfmd-backup.service
is "$(stat -c '%U %a' /srv/backup/*)" "rfmd 600"
rfmd backup --verify /srv/backup/*
ok

now="root restores it after the disks are lost, and the services own their files"
restore() { CREDENTIALS_DIRECTORY=/etc/rfmd/credentials rfmd restore --yes /srv/backup/*; }
not restore
systemctl stop rfmd rfmd-cockpit rfmd-deliver
is "$(systemctl is-active rfmd-backup.timer)" active
rm -r /var/lib/rfmd /var/lib/rfmd-cockpit /var/lib/rfmd-deliver
restore
ls /var/lib/rfmd-cockpit/ticks.db /var/lib/rfmd-deliver/erp.db
is "$(find /var/lib/rfmd/snapshots /var/lib/rfmd-cockpit /var/lib/rfmd-deliver ! -user rfmd)" ""
systemctl reset-failed
systemctl start rfmd rfmd-cockpit rfmd-deliver
within counts 400
echo "a customer" > /var/lib/rfmd/snapshots/kept
ok

now="the receiver stores a webhook under its own user, with credentials"
is "$(systemctl is-enabled rfmd-receive || true)" disabled
(umask 077 && head -c 24 /dev/urandom | base64 > /etc/rfmd/credentials/hook)
printf '[Service]\nLoadCredential=hook:/etc/rfmd/credentials/hook\n' > /etc/systemd/system/rfmd-receive.service.d/routes.conf
sed -i 's/^inputs: .*/inputs: [{ topic: shop.events, intake: true }]/' /etc/rfmd/rfmd.yaml
sed -i '/^instance: mine/i receive: { listen: "127.0.0.1:0", monitor: "127.0.0.1:0", spool: { folder: /var/lib/rfmd-receive }, routes: [{ path: /hook, topic: shop.events, kind: bearer, secrets: [{ credential: hook }] }] }' /etc/rfmd/rfmd.yaml
systemctl daemon-reload
systemctl start rfmd-receive
within logged rfmd-receive code=ready
address="$(journalctl --quiet --unit=rfmd-receive --grep=code=ready --output=cat | grep -o 'http://[0-9.:]*' | sed -n 1p)"
post() { curl --silent --output /dev/null --write-out '%{http_code}' --header "Authorization: Bearer $1" --data '{}' "$address/hook"; }
is "$(post forged)" 401
systemctl reload rfmd-receive
is "$(post "$(cat /etc/rfmd/credentials/hook)")" 200
is "$(stat -c %U "/proc/$(systemctl show --property=MainPID --value rfmd-receive)")" rfmd-receive
is "$(stat -c %U /var/lib/rfmd-receive/log.db)" rfmd-receive
ok

now="remove stops the service, and leaves configuration and state"
apt-get remove -y -q rfmd > /test/apt.log 2>&1
is "$(systemctl is-active rfmd || true)" inactive
is "$(systemctl is-active rfmd-cockpit || true)" inactive
is "$(systemctl is-active rfmd-deliver || true)" inactive
is "$(systemctl is-active rfmd-receive || true)" inactive
not ls /usr/bin/rfmd 2> /dev/null
is "$(tail -n 1 /etc/rfmd/rfmd.yaml)" "instance: mine"
is "$(cat /var/lib/rfmd/snapshots/kept)" "a customer"
ok

now="purge takes both"
rm -r /etc/rfmd/credentials /etc/rfmd/kafka-ca.pem
apt-get purge -y -q rfmd > /test/apt.log 2>&1
not ls /etc/rfmd 2> /dev/null
not ls /var/lib/rfmd 2> /dev/null
not ls /var/lib/rfmd-cockpit 2> /dev/null
not ls /var/lib/rfmd-deliver 2> /dev/null
not ls /var/lib/rfmd-receive 2> /dev/null
ok
