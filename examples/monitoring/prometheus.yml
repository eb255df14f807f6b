# Scrapes the three nodes of `asterism up`: prometheus --config.file prometheus.yml
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: asterism
    static_configs:
      - targets: ["127.0.0.1:7070", "127.0.0.2:7070", "127.0.0.3:7070"]
    # For a cluster with TLS and logins:
    # scheme: https
    # tls_config: {ca_file: ca.pem}
    # basic_auth: {username: prometheus, password_file: prometheus.password}
