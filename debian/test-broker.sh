# shellcheck shell=bash
# Starts the Kafka broker of `make deb-test` on loopback. Clients must use TLS and a password. test.sh sources this file.

free_ports() {
    python3 -c 'import socket; print(*(s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]))'
}

# Prints a year of orders by 400 customers, which is enough for a fit. Each line is a key, a tab and an event.
orders() {
    local now customer day
    now="$(date +%s)"
    for customer in {1..400}; do
        for ((day = 360 - customer % 90; day > (customer % 3 ? 0 : customer % 250); day -= 10 + (customer * 7 + day) % 70)); do
            TZ=UTC printf 'c%d\t{"type":"purchase","event_id":"e%d","customer_id":"c%d","order_id":"o%d-%d","amount":%d,"occurred_at":"%(%FT%TZ)T"}\n' \
                "$customer" "$day" "$customer" "$customer" "$day" $((20 + (customer + day) % 80)) $((now - day * 86400))
        done
    done
}

# start_broker FOLDER SHARED keeps the broker's files in FOLDER, and fills the topic shop.events. It writes what a client
# needs to the folder SHARED: bootstrap, ca.pem and password. The broker is killed when the script exits.
start_broker() {
    local folder="$1" shared="$2" port controller password login
    mkdir -p "$folder"
    read -r port controller < <(free_ports)
    password="$(openssl rand -hex 16)"
    login="org.apache.kafka.common.security.plain.PlainLoginModule required username=\"rfmd\" password=\"$password\""
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=localhost -addext subjectAltName=DNS:localhost \
        -keyout "$folder/key.pem" -out "$shared/ca.pem" 2> /dev/null
    cat "$folder/key.pem" "$shared/ca.pem" > "$folder/keystore.pem"
    echo "$password" > "$shared/password"
    echo "localhost:$port" > "$shared/bootstrap"
    cat > "$folder/client.properties" <<PROPERTIES
security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=$login;
ssl.truststore.type=PEM
ssl.truststore.location=$shared/ca.pem
PROPERTIES
    cat > "$folder/broker.properties" <<PROPERTIES
process.roles=broker,controller
node.id=1
listeners=SASL_SSL://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
advertised.listeners=SASL_SSL://localhost:$port
listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller
inter.broker.listener.name=SASL_SSL
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_ssl.plain.sasl.jaas.config=$login user_rfmd="$password";
ssl.keystore.type=PEM
ssl.keystore.location=$folder/keystore.pem
ssl.truststore.type=PEM
ssl.truststore.location=$shared/ca.pem
log.dirs=$folder/data
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
PROPERTIES
    export LOG_DIR="$folder/logs"
    "$KAFKA_HOME/bin/kafka-storage.sh" format -t "$("$KAFKA_HOME/bin/kafka-storage.sh" random-uuid)" -c "$folder/broker.properties" > /dev/null
    "$KAFKA_HOME/bin/kafka-server-start.sh" "$folder/broker.properties" > "$folder/broker.log" 2>&1 &
    broker=$!
    disown
    # The broker ends by itself once its folder is removed.
    trap 'kill -KILL "$broker" 2> /dev/null || true' EXIT
    {
        "$KAFKA_HOME/bin/kafka-topics.sh" --bootstrap-server "localhost:$port" --command-config "$folder/client.properties" \
            --create --topic shop.events --partitions 2 &&
            orders | "$KAFKA_HOME/bin/kafka-console-producer.sh" --bootstrap-server "localhost:$port" \
                --producer.config "$folder/client.properties" --topic shop.events --property parse.key=true
    } > "$folder/tools.log" 2>&1 || { tail -n 20 "$folder/broker.log" "$folder/tools.log" >&2; return 1; }
}
