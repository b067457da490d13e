data "azurerm_client_config" "current" {}

# The first master stores the tokens, so they are not in Terraform's state. A role cannot name a secret that does not exist
# yet, so the agents' token has a vault of its own.
resource "azurerm_key_vault" "role" {
  for_each                   = local.roles
  name                       = "${var.name}-${substr(sha256("${var.subnet_id} ${each.key}"), 0, 8)}"
  resource_group_name        = var.resource_group
  location                   = var.location
  tenant_id                  = data.azurerm_client_config.current.tenant_id
  sku_name                   = "standard"
  rbac_authorization_enabled = true
}

resource "azurerm_user_assigned_identity" "role" {
  for_each            = local.roles
  name                = "${var.name}-${each.key}"
  resource_group_name = var.resource_group
  location            = var.location
}

resource "azurerm_role_assignment" "masters" {
  for_each             = local.roles
  scope                = azurerm_key_vault.role[each.key].id
  role_definition_name = "Key Vault Secrets Officer"
  principal_id         = azurerm_user_assigned_identity.role["master"].principal_id
  principal_type       = "ServicePrincipal"
}

resource "azurerm_role_assignment" "agents" {
  scope                = azurerm_key_vault.role["agent"].id
  role_definition_name = "Key Vault Secrets User"
  principal_id         = azurerm_user_assigned_identity.role["agent"].principal_id
  principal_type       = "ServicePrincipal"
}
