# A configuration of Prometheus for one cluster. Replace the targets by the addresses of all members.
rule_files: [alerts.yml]
scrape_configs:
  - job_name: quorate
    scrape_interval: 15s
    # Use https if the members run with --http-tls-cert.
    scheme: http
    authorization: { credentials_file: quorate.token }
    static_configs:
      - targets: ['10.0.0.1:8750', '10.0.0.2:8750', '10.0.0.3:8750']
