#!/bin/bash
# Runs as root in the container that test.sh boots, and uses rfmd-serve.service as a shop without a broker does. The
# container shares the network of its host, so the services use the free ports in /test/ports.
# shellcheck source=debian/test-common.sh
. /test/common.sh
folder=/var/lib/rfmd-serve
config="$folder/rfmd.yaml"
read -r http receiver < /test/ports
property() { systemctl show --property="$1" --value rfmd-serve; }
finds() { [ "$(rfmd query --config "$config" --count "$1" 2>&1)" = "$2" ]; }
says() { grep -qF -- "$1" /test/said || { cat /test/said; return 1; }; }
owns_everything() { is "$(find "$folder" ! -user rfmd)" ""; }
sells() {
    curl --silent --fail --output /dev/null --header "Authorization: Bearer $(cat /etc/rfmd/credentials/hook)" "http://127.0.0.1:$receiver/hook" \
        --data "{\"type\":\"purchase\",\"event_id\":\"$1\",\"customer_id\":\"ann\",\"amount\":\"12.50\",\"occurred_at\":\"$(date -u +%FT%TZ)\"}"
}
has_backup() { compgen -G "$1/*.rfmbackup" > /dev/null; }

now="installing neither enables nor starts rfmd-serve"
apt-get update -q > /test/apt.log
install /test/rfmd.deb curl
is "$(systemctl is-enabled rfmd-serve || true)" disabled
is "$(property ActiveState)" inactive
not test -e "$folder"
ok

now="without a currency, it logs a link for the set-up, and writes no configuration"
# The first two starts choose their own ports, so they must not see the host's network.
mkdir -p /etc/systemd/system/rfmd-serve.service.d
printf '[Service]\nPrivateNetwork=yes\n' > /etc/systemd/system/rfmd-serve.service.d/test.conf
systemctl daemon-reload
systemctl start rfmd-serve
within logged rfmd-serve "/#/join"
systemctl stop rfmd-serve
is "$(property ExecMainStatus)" 0
not test -e "$config"
ok

now="with a currency, it writes its configuration and becomes ready"
echo "RFMD_OPTS=--currency EUR --zone Europe/Berlin" > /etc/default/rfmd-serve
systemctl start rfmd-serve
grep -q 'currency: "EUR"' "$config"
within finds "orders_total > 0" 0
not logged rfmd-serve "/enter"
ok

now="it stores a webhook that is signed with a credential, and has that customer after a restart"
(umask 077 && mkdir -p /etc/rfmd/credentials && head -c 24 /dev/urandom | base64 > /etc/rfmd/credentials/hook)
printf '[Service]\nLoadCredential=hook:/etc/rfmd/credentials/hook\n' > /etc/systemd/system/rfmd-serve.service.d/test.conf
command install -d -o rfmd -g rfmd -m 700 /srv/rfmd
sed -i -e "s/:9469/:$http/" -e 's/:9470/:0/' -e 's|^backup: .*|backup: { folder: /srv/rfmd }|' "$config"
cat >> "$config" <<YAML
deliver: { listen: "127.0.0.1:0" }
receive:
  listen: "127.0.0.1:$receiver"
  monitor: "127.0.0.1:0"
  routes: [{ path: /hook, topic: shop.events, kind: bearer, secrets: [{ credential: hook }] }]
YAML
systemctl daemon-reload
systemctl restart rfmd-serve
sells e1
systemctl restart rfmd-serve
within finds "spend_total == 12.50" 1
rfmd explain --config "$config" ann > /dev/null
ok

now="the cockpit serves the manual from within the unit's sandbox"
link="$(rfmd cockpit link --config "$config" | grep -o 'http://[^ ]*/enter')"
curl --silent --fail --output /dev/null "${link%/enter}/manual/start/shop.html"
ok

now="root imports an export from a private folder, and reloads"
printf 'order_id,customer_id,date,total\no2,bob,2020-03-01,30.00\n' > /root/orders.csv
rfmd import /root/orders.csv --send --fit --config "$config" > /dev/null
within finds "orders_total > 0" 2
systemctl reload rfmd-serve
rfmd status --config "$config" > /test/said 2>&1
says "free on its disk"
owns_everything
ok

now="the nightly backup reaches another folder, and the nightly refit runs"
within has_backup /srv/rfmd
within logged rfmd-serve job=fit
not logged rfmd-serve code=job_failed
ok

now="an upgrade restarts it, and starts no other service"
before="$(property MainPID)"
install /test/next.deb
within isnew rfmd-serve "$before"
within finds "orders_total > 0" 2
is "$(systemctl is-active rfmd || true)" inactive
ok

now="commands name the unit, and root cannot take its place"
systemctl stop rfmd-serve
is "$(property Result)" success
not rfmd status --config "$config" > /test/said 2>&1
says "systemctl status rfmd-serve"
not rfmd status > /test/said 2>&1
says "systemctl status rfmd-serve"
not rfmd serve --config "$config" > /test/said 2>&1
says "systemctl start rfmd-serve"
ok

now="after the data is lost, the repair that the status names restores it for the service"
rm -r "$folder/rfmd-data"
systemctl start rfmd-serve
not rfmd status --config "$config" > /test/said 2>&1
says "the daemon is not running"
says "systemctl stop rfmd-serve && "
systemctl stop rfmd-serve
rm -r "$folder/rfmd-data"
rfmd restore --yes --accept-loss --config "$config" > /test/said 2>&1 || { cat /test/said; false; }
says "systemctl start rfmd-serve"
owns_everything
systemctl start rfmd-serve
within finds "orders_total > 0" 2
ok

now="the receiver runs alone during a recount, as the manual says"
systemctl stop rfmd-serve
systemd-run --quiet --unit=rfmd-alone --uid=rfmd -p LoadCredential=hook:/etc/rfmd/credentials/hook rfmd receive --config "$config"
within sells e3
rfmd recount --keep-orders --config "$config" > /test/said 2>&1 || { cat /test/said; false; }
sells e4
systemctl stop rfmd-alone
systemctl start rfmd-serve
within finds "spend_total == 37.50" 1
ok

now="the timer's unit mails the monthly report"
printf '#!/bin/sh\ncat > /srv/rfmd/mail\n' | command install -m 755 /dev/stdin /usr/local/sbin/sendmail
sed -i 's/^cockpit:$/&\n  report: { mail: [mei@shop.test] }/' "$config"
echo "RFMD_CONFIG=$config" > /etc/default/rfmd
systemctl start rfmd-report.service
grep -q "^Subject: Monthly report" /srv/rfmd/mail
rm /usr/local/sbin/sendmail /etc/default/rfmd
ok

now="root can create the shop after the unit was started too early"
systemctl stop rfmd-serve
rm -r "$folder"
mv /etc/default/rfmd-serve /test/defaults
printf '[Service]\nPrivateNetwork=yes\n' > /etc/systemd/system/rfmd-serve.service.d/test.conf
systemctl daemon-reload
systemctl start rfmd-serve
systemctl stop rfmd-serve
not test -e "$config"
owns_everything
systemd-run --quiet --unit=rfmd-late -p PrivateNetwork=yes \
    rfmd serve /root/orders.csv --config "$config" --currency EUR --zone Europe/Berlin
within logged rfmd-late "Other commands find this shop"
systemctl stop rfmd-late
systemctl start rfmd-serve
owns_everything
mv /test/defaults /etc/default/rfmd-serve
ok

now="the unit takes over a shop that root has started in another folder"
systemctl stop rfmd-serve
rm -r "$folder"
mkdir /root/shop "$folder"
systemd-run --quiet --unit=rfmd-by-hand -p PrivateNetwork=yes --working-directory=/root/shop \
    rfmd serve /root/orders.csv --currency EUR --zone Europe/Berlin
within logged rfmd-by-hand "Other commands find this shop"
systemctl stop rfmd-by-hand
mv /root/shop/rfmd* "$folder"
printf '[Service]\nPrivateNetwork=yes\n' > /etc/systemd/system/rfmd-serve.service.d/test.conf
systemctl daemon-reload
systemctl start rfmd-serve
has_one_buyer() { [ "$(rfmd query --config "$config" --count "orders_total > 0" 2> /test/said)" = 1 ]; }
within has_one_buyer
says "the results lack the orders after 2020-03-01"
rfmd backup --config "$config" > /dev/null
has_backup "$folder/rfmd-backups"
owns_everything
ok

now="remove stops it and keeps its data, and purge keeps only the backups"
apt-get remove -y -q rfmd > /test/apt.log 2>&1
is "$(property ActiveState)" inactive
ls "$config" "$folder/rfmd-data/log.db" > /dev/null
apt-get purge -y -q rfmd > /test/apt.log 2>&1
is "$(ls "$folder")" rfmd-backups
rm -r "$folder" /etc/rfmd /etc/default/rfmd-serve /etc/systemd/system/rfmd-serve.service.d
ok
