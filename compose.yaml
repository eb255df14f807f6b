# One node for the clients of this machine. It has neither logins nor TLS, so its ports are published on loopback only.
services:
  asterism:
    build:
      context: .
      dockerfile: Containerfile
    command: ["up", "--listen", "0.0.0.0", "--advertise", "localhost", "--insecure"]
    volumes:
      - data:/data
    ports:
      - "127.0.0.1:7070:7070"      # console, jobs, applications
      - "127.0.0.1:9042:9042"      # CQL
      - "127.0.0.1:9092:9092"      # Kafka
      - "127.0.0.1:8081:8081"      # the schema registry
      - "127.0.0.1:5432:5432"      # PostgreSQL
      - "127.0.0.1:5433:5433"      # PostgreSQL, for reads
      - "127.0.0.1:5672:5672"      # AMQP
      - "127.0.0.1:15672:15672"    # the management API of queues
      - "127.0.0.1:61613:61613"    # STOMP
      - "127.0.0.1:61616:61616"    # OpenWire
      - "127.0.0.1:4566:4566"      # SQS and SNS
      - "127.0.0.1:6379:6379"      # Redis
      - "127.0.0.1:6380:6380"      # Redis Cluster
      - "127.0.0.1:6381:6381"      # Redis, sharded
      - "127.0.0.1:26379:26379"    # Redis Sentinel
      - "127.0.0.1:2181:2181"      # ZooKeeper
      - "127.0.0.1:8020:8020"      # HDFS
      - "127.0.0.1:9866:9866"      # HDFS, contents of files
      - "127.0.0.1:9870:9870"      # WebHDFS
      - "127.0.0.1:9000:9000"      # S3
      - "127.0.0.1:8545:8545"      # Ethereum
      - "127.0.0.1:18443:18443"    # Bitcoin
      - "127.0.0.1:6969:6969"      # BitTorrent's tracker
      - "127.0.0.1:6889:6889"      # BitTorrent's peers
      - "127.0.0.1:6875:6875"      # SQL
      - "127.0.0.1:8181:8181"      # Iceberg's catalog
      - "127.0.0.1:5001:5001"      # Kubo's RPC
      - "127.0.0.1:8180:8180"      # the gateway of IPFS
volumes:
  data:
