# The configuration of vmauth, which fills in the tokens from its variables. A path must match as a whole.
users:
  - name: insert
    bearer_token: '%{INSERT_TOKEN}'
    drop_src_path_prefix_parts: 1
    url_map:
      - { src_paths: [/victoria-logs/insert/jsonline], url_prefix: 'http://127.0.0.1:9428' }
      - { src_paths: [/victoria-metrics/api/v1/import/prometheus], url_prefix: 'http://127.0.0.1:8428' }
  - name: read
    bearer_token: '%{READ_TOKEN}'
    drop_src_path_prefix_parts: 1
    url_map:
      - src_paths: [/victoria-logs/metrics, '/victoria-logs/select/logsql/\w+']
        url_prefix: http://127.0.0.1:9428
      - src_paths:
          - /victoria-metrics/metrics
          - /victoria-metrics/api/v1/(query|query_range|series|export|labels|label/\w+/values)
        url_prefix: http://127.0.0.1:8428
unauthorized_user:
  url_map:
    - { src_paths: [/health], url_prefix: 'http://127.0.0.1:9428' }
