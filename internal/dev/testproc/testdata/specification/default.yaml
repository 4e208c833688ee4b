# config/default.yaml
server:
  host: "0.0.0.0"
  port: 8080
  workers: 4

storage:
  storage_type: "Etcd"
  etcd:
    endpoints:
      - "etcd-1:2379"
      - "etcd-2:2379"
      - "etcd-3:2379"
    key_prefix: "/oaas/pm"
    username: "oaas-pm"
    password: "${ETCD_PASSWORD}"
    timeout: 30
    tls:
      ca_cert: "/etc/ssl/etcd/ca.pem"
      client_cert: "/etc/ssl/etcd/client.pem"
      client_key: "/etc/ssl/etcd/client-key.pem"
      insecure: false

crm:
  default_cluster: "production-east"
  health_check_interval: 30
  clusters:
    production-east:
      cluster_name: "production-east"
      base_url: "http://crm-prod-east:8081"
      timeout: 30
      retry_attempts: 3
      authentication:
        auth_type: "Bearer"
        token: "${CRM_PROD_EAST_TOKEN}"
      tls:
        enabled: true
        ca_cert_path: "/etc/ssl/crm/ca.pem"
        insecure: false
    production-west:
      cluster_name: "production-west"
      base_url: "http://crm-prod-west:8081"
      timeout: 30
      retry_attempts: 3
      authentication:
        auth_type: "Bearer"
        token: "${CRM_PROD_WEST_TOKEN}"
      tls:
        enabled: true
        ca_cert_path: "/etc/ssl/crm/ca.pem"
        insecure: false
    staging:
      cluster_name: "staging"
      base_url: "http://crm-staging:8081"
      timeout: 15
      retry_attempts: 2
      authentication:
        auth_type: "None"
      tls:
        enabled: false
        insecure: true
  circuit_breaker:
    failure_threshold: 5
    timeout: 60
    retry_timeout: 300

observability:
  log_level: "info"
  metrics_port: 9090
  jaeger_endpoint: "http://jaeger:14268/api/traces"
