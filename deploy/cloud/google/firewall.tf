locals {
  cluster_rules = {
    masters = { from = ["master"], to = "master", tcp = ["0-65535"], udp = ["0-65535"] }
    agents  = { from = ["master", "agent"], to = "agent", tcp = ["0-65535"], udp = ["0-65535"] }
    apis    = { from = ["agent"], to = "master", tcp = ["2181", "5050-5060"], udp = ["5053"] }
  }
  client_ports = { master = ["2181", "5050", "5060"], agent = ["31000-32000"] }
}

resource "google_compute_firewall" "cluster" {
  for_each                = local.cluster_rules
  name                    = "${var.name}-${each.key}"
  network                 = var.network
  source_service_accounts = [for role in each.value.from : google_service_account.role[role].email]
  target_service_accounts = [google_service_account.role[each.value.to].email]

  allow {
    protocol = "tcp"
    ports    = each.value.tcp
  }

  allow {
    protocol = "udp"
    ports    = each.value.udp
  }
}

resource "google_compute_firewall" "clients" {
  for_each                = { for role, ports in local.client_ports : role => ports if length(var.client_cidrs) > 0 }
  name                    = "${var.name}-${each.key}-clients"
  network                 = var.network
  source_ranges           = var.client_cidrs
  target_service_accounts = [google_service_account.role[each.key].email]

  allow {
    protocol = "tcp"
    ports    = each.value
  }
}

# Overrides the rules of a default network, which admit every internal address. Rules of your own, at priority 1000, still apply.
resource "google_compute_firewall" "others" {
  name                    = "${var.name}-others"
  network                 = var.network
  priority                = 65000
  source_ranges           = ["0.0.0.0/0"]
  target_service_accounts = [for account in google_service_account.role : account.email]

  deny {
    protocol = "all"
  }
}
