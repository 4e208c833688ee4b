# Settings for the OpenTelemetry Collector (contrib, tested with 0.165), one in each cluster. docs/calls.md explains it.
#
# It counts the spans of the platform's gateway, and not its metrics. Those have a series for each path, so for each
# object, and lump all paths after the first 2,000 together. Their first bucket of latency is 5 s wide.
receivers:
  otlp:
    protocols:
      grpc: {endpoint: "0.0.0.0:4317"}

processors:
  # A path is /api/class/CLASS/PARTITION, then perhaps /objects/ID, then perhaps /invokes/METHOD.
  transform/calls:
    error_mode: ignore
    trace_statements:
      - conditions: ['span.name == "request"']
        statements:
          - merge_maps(span.attributes, ExtractPatterns(span.attributes["uri"], "/api/class/(?P<class>[\\w.-]+)/\\d+(?:/objects(?:/[^/?]+)?)?(?:/invokes/(?P<invoked>[\\w.-]+))?"), "upsert")
          # A request for the object itself keeps its HTTP method.
          - set(span.attributes["method"], span.attributes["invoked"]) where span.attributes["invoked"] != ""
      - statements:
          - set(span.attributes["code"], spanevent.attributes["status"]) where spanevent.attributes["status"] != nil
  filter/calls:
    error_mode: ignore
    trace_conditions: ['span.attributes["class"] == nil']
  filter/none:
    metric_conditions: ['metric.name != nil']

connectors:
  span_metrics:
    namespace: oaas.class
    dimensions: [{name: class}, {name: method}]
    calls_dimensions: [{name: code, default: none}]
    exclude_dimensions: [service.name, span.name, span.kind, status.code, collector.instance.id]
    resource_metrics_key_attributes: [service.name]
    histogram:
      unit: s
      explicit: {buckets: [2ms, 5ms, 10ms, 25ms, 50ms, 100ms, 250ms, 500ms, 1s, 2500ms, 5s, 10s, 30s]}
    metrics_flush_interval: 15s
    # Callers choose the names in a path, so they could invent any number of them.
    aggregation_cardinality_limit: 5000
    series_expiration: 24h

exporters:
  prometheus: {endpoint: "0.0.0.0:8889", without_scope_info: true}

service:
  pipelines:
    traces: {receivers: [otlp], processors: [transform/calls, filter/calls], exporters: [span_metrics]}
    metrics: {receivers: [span_metrics], exporters: [prometheus]}
    # The gateway also sends its metrics, and would report an error for each refused batch.
    metrics/dropped: {receivers: [otlp], processors: [filter/none], exporters: [prometheus]}
