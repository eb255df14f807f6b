# See docs/operate/kubernetes.md.

# Built from the Containerfile. No registry has it.
image:
  repository: asterism
  tag: latest
  pullPolicy: IfNotPresent

# At least 3. Before you lower it, decommission the replicas that go.
replicas: 3

# A Secret with the keys `secret` and `admin-password`. Without it, the chart makes one up and keeps it.
existingSecret: ""
# No TLS and no logins: whoever reaches a pod may read and write everything.
insecure: false

storage:
  size: 20Gi
  className: ""

# The budget of the node's own caches and buffers. PostgreSQL and users' programs need memory beside it.
memoryMiB: 1024
resources:
  requests: {cpu: "1", memory: 2Gi}

# Further host names or addresses for the certificates, such as that of a load balancer.
tlsNames: []

# Further options of `asterism serve`, as variables. For example: {ASTERISM_SERVICES: "keys,databases"}
settings: {}

# The ports of the Service for clients.
ports:
  http: 7070
  cql: 9042
  kafka: 9092
  registry: 8081
  postgresql: 5432
  postgresql-read: 5433
  redis: 6379
  redis-cluster: 6380
  redis-sharded: 6381
  zookeeper: 2181
  amqp: 5672
  amqp-http: 15672
  sqs: 4566
  s3: 9000
  sql: 6875
  iceberg: 8181

# Any user id works.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # PostgreSQL refuses a folder that the group may write, as it would be after each mount.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# DoNotSchedule keeps a pod waiting rather than crowd a zone.
zoneSpread: ScheduleAnyway
clusterDomain: cluster.local
nodeSelector: {}
tolerations: []

monitoring:
  # A PodMonitor and a PrometheusRule for the Prometheus Operator, and a ConfigMap for Grafana's sidecar.
  enabled: false
  # Unless `insecure`: a Secret with the keys `username`, `password` and `ca.pem`.
  loginSecret: ""
  labels: {}
