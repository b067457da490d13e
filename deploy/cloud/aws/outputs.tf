output "masters" {
  description = "The gRPC addresses of the masters, for --masters."
  value       = join(",", [for ip in var.master_ips : "${ip}:5060"])
}

output "secrets" {
  description = "Where the first master stores the admin token and the join tokens."
  value       = { for name in ["admin", "master", "agent"] : name => local.settings["${name}_secret"] }
}

output "security_group_ids" {
  description = "The groups of masters and agents, for rules of your own such as SSH."
  value       = { for role, group in aws_security_group.role : role => group.id }
}
