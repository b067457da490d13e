distributed:
  comm:
    require-encryption: true
    # One file has the key and the certificate, which signs itself.
    tls:
      ca-file: tls.pem
      scheduler: { cert: tls.pem }
      worker: { cert: tls.pem }
      client: { cert: tls.pem }
  # Dask's own routes have no authentication. They show logs and tasks, and one is a proxy.
  scheduler:
    http: { routes: [tepui_ready] }
  worker:
    http: { routes: [tepui_ready] }
