output "masters" {
  description = "The gRPC addresses of the masters, for --masters."
  value       = join(",", [for ip in var.master_ips : "${ip}:5060"])
}

output "secrets" {
  description = "Where the first master stores the admin token and the join tokens."
  value       = { for name in ["admin", "master", "agent"] : name => local.settings["${name}_secret"] }
}
