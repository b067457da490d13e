mock_provider "aws" {
  mock_resource "aws_launch_template" {
    defaults = { id = "lt-0123456789abcdef0" }
  }
}

variables {
  vpc_id         = "vpc-1"
  subnet_ids     = ["subnet-a", "subnet-b", "subnet-c"]
  master_ips     = ["10.0.1.10", "10.0.2.10", "10.0.3.10"]
  image_id       = "ami-1"
  package_url    = "https://packages.example.org/tepui.deb"
  package_sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
}

run "a_closed_cluster" {
  assert {
    condition     = aws_instance.master[*].subnet_id == ["subnet-a", "subnet-b", "subnet-c"]
    error_message = "Each master has its own subnet."
  }

  assert {
    condition     = jsondecode(yamldecode(aws_instance.master[1].user_data).write_files[0].content).address == "10.0.2.10"
    error_message = "A master's cloud-init file is YAML, and has that master's address."
  }

  assert {
    condition     = length(local.agent_data) < 16384
    error_message = "The cloud-init file fits into EC2's user data."
  }

  assert {
    condition     = length(aws_vpc_security_group_ingress_rule.clients) == 0
    error_message = "No network has access by default."
  }

  assert {
    condition     = jsondecode(aws_iam_role_policy.tokens["agent"].policy).Statement[0].Resource == [aws_secretsmanager_secret.token["agent"].arn]
    error_message = "Agents can read only their own token."
  }

  assert {
    condition     = !strcontains(aws_iam_role_policy.tokens["agent"].policy, "PutSecretValue")
    error_message = "Agents can write no token."
  }
}

run "clients_do_not_reach_the_peer_port" {
  command = plan

  variables {
    client_cidrs = ["10.9.0.0/16"]
  }

  assert {
    condition     = toset([for rule in aws_vpc_security_group_ingress_rule.clients : rule.to_port]) == toset([2181, 5050, 5060, 32000])
    error_message = "Clients reach the APIs and the tasks, and nothing else."
  }
}

run "two_masters_in_one_subnet_are_refused" {
  command = plan

  variables {
    subnet_ids = ["subnet-a", "subnet-a", "subnet-c"]
  }

  expect_failures = [var.subnet_ids]
}
