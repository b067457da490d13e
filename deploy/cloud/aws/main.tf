terraform {
  required_version = ">= 1.6"
  required_providers {
    aws = {
      source  = "registry.terraform.io/hashicorp/aws"
      version = "~> 6.0"
    }
  }
}

data "aws_region" "current" {}

data "aws_ami" "image" {
  include_deprecated  = true
  allow_unsafe_filter = true

  filter {
    name   = "image-id"
    values = [var.image_id]
  }
}

locals {
  roles = toset(["master", "agent"])
  settings = {
    cloud          = "aws"
    region         = data.aws_region.current.region
    masters        = join(",", var.master_ips)
    package_url    = var.package_url
    package_sha256 = var.package_sha256
    admin_secret   = aws_secretsmanager_secret.token["admin"].arn
    master_secret  = aws_secretsmanager_secret.token["master"].arn
    agent_secret   = aws_secretsmanager_secret.token["agent"].arn
  }
  cloud_init  = "${path.module}/../cloud-init.yaml"
  master_data = [for ip in var.master_ips : templatefile(local.cloud_init, merge(local.settings, { role = "master", address = ip }))]
  agent_data  = templatefile(local.cloud_init, merge(local.settings, { role = "agent", address = "" }))
}

resource "aws_instance" "master" {
  count                       = 3
  ami                         = var.image_id
  instance_type               = var.master_type
  key_name                    = var.key_name
  subnet_id                   = var.subnet_ids[count.index]
  private_ip                  = var.master_ips[count.index]
  associate_public_ip_address = false
  vpc_security_group_ids      = [aws_security_group.role["master"].id]
  iam_instance_profile        = aws_iam_instance_profile.role["master"].name
  user_data                   = local.master_data[count.index]
  tags                        = { Name = "${var.name}-m${count.index + 1}" }

  metadata_options {
    http_tokens = "required"
  }

  root_block_device {
    volume_type = "gp3"
    volume_size = var.disk_gb
    encrypted   = true
  }

  # A new image or package must not replace all masters at once.
  lifecycle {
    ignore_changes = [ami, user_data]
  }
}

resource "aws_launch_template" "agent" {
  name_prefix   = "${var.name}-agent-"
  image_id      = var.image_id
  instance_type = var.agent_type
  key_name      = var.key_name
  user_data     = base64encode(local.agent_data)

  iam_instance_profile {
    name = aws_iam_instance_profile.role["agent"].name
  }

  network_interfaces {
    associate_public_ip_address = false
    security_groups             = [aws_security_group.role["agent"].id]
  }

  metadata_options {
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  block_device_mappings {
    device_name = data.aws_ami.image.root_device_name

    ebs {
      volume_type = "gp3"
      volume_size = var.disk_gb
      encrypted   = true
    }
  }
}

resource "aws_autoscaling_group" "agents" {
  name_prefix         = "${var.name}-agents-"
  min_size            = var.agent_count
  max_size            = var.agent_count
  vpc_zone_identifier = var.subnet_ids

  launch_template {
    id      = aws_launch_template.agent.id
    version = aws_launch_template.agent.latest_version
  }

  tag {
    key                 = "Name"
    value               = "${var.name}-agent"
    propagate_at_launch = true
  }
}
