#cloud-config
# Sets up a master or an agent on Debian or Ubuntu. Terraform's templatefile and CloudFormation's Fn::Sub fill it in.
---
write_files:
  - path: /etc/tepui-cloud.json
    content: |
      {
        "cloud": "${cloud}",
        "region": "${region}",
        "role": "${role}",
        "address": "${address}",
        "masters": "${masters}",
        "package_url": "${package_url}",
        "package_sha256": "${package_sha256}",
        "secrets": {"admin": "${admin_secret}", "master": "${master_secret}", "agent": "${agent_secret}"}
      }
  - path: /etc/systemd/system/tepui-setup.service
    content: |
      [Unit]
      Description=Install Tepui and join its cluster
      Wants=network-online.target
      After=network-online.target
      ConditionPathExists=!/var/lib/tepui/setup-done
      StartLimitIntervalSec=0

      [Service]
      Type=oneshot
      Environment=HOME=/root DEBIAN_FRONTEND=noninteractive
      ExecStart=/usr/bin/python3 /usr/local/sbin/tepui-setup.py
      ExecStartPost=/usr/bin/touch /var/lib/tepui/setup-done
      # It fails until the first master has stored the tokens.
      Restart=on-failure
      RestartSec=15

      [Install]
      WantedBy=multi-user.target
  - path: /usr/local/sbin/tepui-setup.py
    content: |
      """Installs Tepui, then creates or joins the cluster. Every step can be repeated."""

      import base64
      import hashlib
      import json
      import subprocess
      import sys
      import urllib.error
      import urllib.request
      from pathlib import Path

      SETTINGS = json.loads(Path("/etc/tepui-cloud.json").read_text())
      CLOUD, ROLE, ADDRESS = SETTINGS["cloud"], SETTINGS["role"], SETTINGS["address"]
      MASTERS = SETTINGS["masters"].split(",")


      def run(*argv, stdin=""):
          return subprocess.run(argv, input=stdin, stdout=subprocess.PIPE, text=True, check=True).stdout


      def request(url, headers, method="GET", body=None):
          data = None if body is None else json.dumps(body).encode()
          headers = {"Content-Type": "application/json", **headers}
          with urllib.request.urlopen(urllib.request.Request(url, data, headers, method=method), timeout=30) as got:
              return json.load(got)


      def secret_request(name, suffix, method="GET", body=None):
          """Calls Google's or Azure's secret store as this instance."""
          if CLOUD == "google":
              path = "computeMetadata/v1/instance/service-accounts/default/token"
              headers = {"Metadata-Flavor": "Google"}
          else:
              path = "metadata/identity/oauth2/token?api-version=2018-02-01&resource=https://vault.azure.net"
              headers = {"Metadata": "true"}
          token = request("http://169.254.169.254/" + path, headers)["access_token"]
          return request(SETTINGS["secrets"][name] + suffix, {"Authorization": "Bearer " + token}, method, body)


      def aws_secrets():
          import boto3

          return boto3.client("secretsmanager", region_name=SETTINGS["region"])


      def read_secret(name):
          """None only if the store says that there is no value. Any other failure is raised."""
          if CLOUD == "aws":
              store, secret = aws_secrets(), SETTINGS["secrets"][name]
              stored = store.list_secret_version_ids(SecretId=secret)["Versions"]
              return store.get_secret_value(SecretId=secret)["SecretString"] if stored else None
          try:
              if CLOUD == "google":
                  payload = secret_request(name, "/versions/latest:access")["payload"]
                  return base64.b64decode(payload["data"]).decode()
              return secret_request(name, "?api-version=7.4")["value"]
          except urllib.error.HTTPError as error:
              if error.code == 404:
                  return None
              raise


      def write_secret(name, value):
          if CLOUD == "aws":
              aws_secrets().put_secret_value(SecretId=SETTINGS["secrets"][name], SecretString=value)
          elif CLOUD == "google":
              payload = {"data": base64.b64encode(value.encode()).decode()}
              secret_request(name, ":addVersion", "POST", {"payload": payload})
          else:
              secret_request(name, "?api-version=7.4", "PUT", {"value": value})


      def install():
          file, _ = urllib.request.urlretrieve(SETTINGS["package_url"], "/var/cache/tepui.deb")
          if hashlib.sha256(Path(file).read_bytes()).hexdigest() != SETTINGS["package_sha256"]:
              sys.exit("The package does not have the expected SHA-256; check package_url and package_sha256")
          # An agent needs the recommended packages, for images, the network, backups and copies.
          tools = ["--install-recommends"] if ROLE == "agent" else ["--no-install-recommends", "restic"]
          client = ["python3-boto3"] if CLOUD == "aws" else []
          run("apt-get", "update", "--error-on=any")
          run("apt-get", "install", "--yes", "--no-remove", file, *tools, *client)
          Path(file).rename("/var/cache/tepui-installed.deb")


      def create():
          flags = ["--id", "m1", "--advertise", ADDRESS, "--token-ttl", "1d"]
          cluster = json.loads(run("tepui", "init", "--no-start", "--json", *flags))
          # This comes first, since it keeps a replacement of this instance from creating a second cluster.
          write_secret("admin", cluster["token"])
          run("systemctl", "enable", "--now", "tepui-master")
          for role, ttl in (("master", "1d"), ("agent", "365d")):
              created = run("tepui", "join-tokens", "create", role, "--ttl", ttl, "--timeout", "60", "--json")
              write_secret(role, json.loads(created)["token"])


      def join():
          token = read_secret(ROLE)
          if token is None:
              sys.exit("The secret store has no join token yet")
          if ROLE == "master":
              flags = ["--id", f"m{MASTERS.index(ADDRESS) + 1}", "--advertise", ADDRESS]
          else:
              # Clouds reuse host names, and a name belongs to the first agent that had it.
              name = "a-" + Path("/etc/machine-id").read_text()[:12]
              flags = ["--id", name, "--hostname", run("hostname", "-I").split()[0]]
          flags += ["--masters", ",".join(master + ":5060" for master in MASTERS), "--token", "@/dev/stdin"]
          run("tepui", "join", ROLE, "--no-start", *flags, stdin=token)
          run("systemctl", "enable", "--now", "tepui-" + ROLE)


      if not Path("/var/cache/tepui-installed.deb").exists():
          install()
      creating = Path("/var/lib/tepui/master-keys/first-tokens.json").exists()
      if ADDRESS == MASTERS[0] and (creating or read_secret("admin") is None):
          create()
      else:
          join()
runcmd:
  - [systemctl, enable, --now, --no-block, tepui-setup.service]
