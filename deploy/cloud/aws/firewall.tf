locals {
  cluster_rules = {
    master-to-master = { from = "master", to = "master", protocol = "-1", ports = [null, null] }
    master-to-agent  = { from = "master", to = "agent", protocol = "-1", ports = [null, null] }
    agent-to-agent   = { from = "agent", to = "agent", protocol = "-1", ports = [null, null] }
    zookeeper        = { from = "agent", to = "master", protocol = "tcp", ports = [2181, 2181] }
    apis             = { from = "agent", to = "master", protocol = "tcp", ports = [5050, 5060] }
    dns              = { from = "agent", to = "master", protocol = "udp", ports = [5053, 5053] }
  }
  client_ports = [
    { to = "master", ports = [2181, 2181] },
    { to = "master", ports = [5050, 5050] },
    { to = "master", ports = [5060, 5060] },
    { to = "agent", ports = [31000, 32000] },
  ]
}

resource "aws_security_group" "role" {
  for_each    = local.roles
  name_prefix = "${var.name}-${each.key}-"
  description = "Tepui ${each.key}s"
  vpc_id      = var.vpc_id
}

resource "aws_vpc_security_group_ingress_rule" "cluster" {
  for_each                     = local.cluster_rules
  security_group_id            = aws_security_group.role[each.value.to].id
  referenced_security_group_id = aws_security_group.role[each.value.from].id
  ip_protocol                  = each.value.protocol
  from_port                    = each.value.ports[0]
  to_port                      = each.value.ports[1]
}

resource "aws_vpc_security_group_ingress_rule" "clients" {
  for_each = {
    for pair in setproduct(var.client_cidrs, local.client_ports) :
    "${pair[0]} ${pair[1].ports[0]}" => merge(pair[1], { cidr = pair[0] })
  }
  security_group_id = aws_security_group.role[each.value.to].id
  cidr_ipv4         = each.value.cidr
  ip_protocol       = "tcp"
  from_port         = each.value.ports[0]
  to_port           = each.value.ports[1]
}

resource "aws_vpc_security_group_egress_rule" "all" {
  for_each          = local.roles
  security_group_id = aws_security_group.role[each.key].id
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
}
