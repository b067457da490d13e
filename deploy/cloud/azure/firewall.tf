locals {
  agent_ports  = { master = ["2181", "5050-5060"], agent = ["0-65535"] }
  client_ports = { master = ["2181", "5050", "5060"], agent = ["31000-32000"] }
}

resource "azurerm_network_security_group" "role" {
  for_each            = local.roles
  name                = "${var.name}-${each.key}"
  resource_group_name = var.resource_group
  location            = var.location
}

resource "azurerm_application_security_group" "agents" {
  name                = "${var.name}-agents"
  resource_group_name = var.resource_group
  location            = var.location
}

resource "azurerm_network_interface_security_group_association" "master" {
  count                     = 3
  network_interface_id      = azurerm_network_interface.master[count.index].id
  network_security_group_id = azurerm_network_security_group.role["master"].id
}

resource "azurerm_network_security_rule" "masters" {
  for_each                    = local.roles
  name                        = "masters"
  resource_group_name         = var.resource_group
  network_security_group_name = azurerm_network_security_group.role[each.key].name
  priority                    = 100
  direction                   = "Inbound"
  access                      = "Allow"
  protocol                    = "*"
  source_address_prefixes     = var.master_ips
  source_port_range           = "*"
  destination_address_prefix  = "*"
  destination_port_range      = "*"
}

resource "azurerm_network_security_rule" "agents" {
  for_each                              = local.agent_ports
  name                                  = "agents"
  resource_group_name                   = var.resource_group
  network_security_group_name           = azurerm_network_security_group.role[each.key].name
  priority                              = 110
  direction                             = "Inbound"
  access                                = "Allow"
  protocol                              = "*"
  source_application_security_group_ids = [azurerm_application_security_group.agents.id]
  source_port_range                     = "*"
  destination_address_prefix            = "*"
  destination_port_ranges               = each.value
}

resource "azurerm_network_security_rule" "clients" {
  for_each                    = { for role, ports in local.client_ports : role => ports if length(var.client_cidrs) > 0 }
  name                        = "clients"
  resource_group_name         = var.resource_group
  network_security_group_name = azurerm_network_security_group.role[each.key].name
  priority                    = 120
  direction                   = "Inbound"
  access                      = "Allow"
  protocol                    = "Tcp"
  source_address_prefixes     = var.client_cidrs
  source_port_range           = "*"
  destination_address_prefix  = "*"
  destination_port_ranges     = each.value
}

# Overrides Azure's default rule, which admits the whole virtual network.
resource "azurerm_network_security_rule" "others" {
  for_each                    = local.roles
  name                        = "others"
  resource_group_name         = var.resource_group
  network_security_group_name = azurerm_network_security_group.role[each.key].name
  priority                    = 4096
  direction                   = "Inbound"
  access                      = "Deny"
  protocol                    = "*"
  source_address_prefix       = "*"
  source_port_range           = "*"
  destination_address_prefix  = "*"
  destination_port_range      = "*"
}
