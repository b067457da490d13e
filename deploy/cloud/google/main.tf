terraform {
  required_version = ">= 1.6"
  required_providers {
    google = {
      source  = "registry.terraform.io/hashicorp/google"
      version = "~> 7.0"
    }
  }
}

locals {
  roles = toset(["master", "agent"])
  settings = {
    cloud          = "google"
    region         = var.region
    masters        = join(",", var.master_ips)
    package_url    = var.package_url
    package_sha256 = var.package_sha256
    admin_secret   = "https://secretmanager.googleapis.com/v1/${google_secret_manager_secret.token["admin"].id}"
    master_secret  = "https://secretmanager.googleapis.com/v1/${google_secret_manager_secret.token["master"].id}"
    agent_secret   = "https://secretmanager.googleapis.com/v1/${google_secret_manager_secret.token["agent"].id}"
  }
  cloud_init  = "${path.module}/../cloud-init.yaml"
  master_data = [for ip in var.master_ips : templatefile(local.cloud_init, merge(local.settings, { role = "master", address = ip }))]
  agent_data  = templatefile(local.cloud_init, merge(local.settings, { role = "agent", address = "" }))
}

resource "google_compute_instance" "master" {
  count        = 3
  name         = "${var.name}-m${count.index + 1}"
  zone         = var.zones[count.index]
  machine_type = var.master_type
  metadata     = { user-data = local.master_data[count.index] }

  boot_disk {
    initialize_params {
      image = var.image
      type  = "pd-ssd"
      size  = var.disk_gb
    }
  }

  network_interface {
    subnetwork = var.subnetwork
    network_ip = var.master_ips[count.index]
  }

  service_account {
    email  = google_service_account.role["master"].email
    scopes = ["cloud-platform"]
  }

  # A new image or package must not replace all masters at once.
  lifecycle {
    ignore_changes = [boot_disk[0].initialize_params[0].image, metadata]
  }
}

resource "google_compute_instance_template" "agent" {
  name_prefix  = "${var.name}-agent-"
  region       = var.region
  machine_type = var.agent_type
  metadata     = { user-data = local.agent_data }

  disk {
    source_image = var.image
    disk_type    = "pd-balanced"
    disk_size_gb = var.disk_gb
  }

  network_interface {
    subnetwork = var.subnetwork
  }

  service_account {
    email  = google_service_account.role["agent"].email
    scopes = ["cloud-platform"]
  }

  lifecycle {
    create_before_destroy = true
  }
}

resource "google_compute_region_instance_group_manager" "agents" {
  name                      = "${var.name}-agents"
  base_instance_name        = "${var.name}-agent"
  region                    = var.region
  distribution_policy_zones = var.zones
  target_size               = var.agent_count

  version {
    instance_template = google_compute_instance_template.agent.self_link_unique
  }
}
