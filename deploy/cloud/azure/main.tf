terraform {
  required_version = ">= 1.6"
  required_providers {
    azurerm = {
      source  = "registry.terraform.io/hashicorp/azurerm"
      version = "~> 4.42"
    }
  }
}

locals {
  roles = toset(["master", "agent"])
  settings = {
    cloud          = "azure"
    region         = var.location
    masters        = join(",", var.master_ips)
    package_url    = var.package_url
    package_sha256 = var.package_sha256
    admin_secret   = "${azurerm_key_vault.role["master"].vault_uri}secrets/admin-token"
    master_secret  = "${azurerm_key_vault.role["master"].vault_uri}secrets/master-token"
    agent_secret   = "${azurerm_key_vault.role["agent"].vault_uri}secrets/agent-token"
  }
  cloud_init  = "${path.module}/../cloud-init.yaml"
  master_data = [for ip in var.master_ips : templatefile(local.cloud_init, merge(local.settings, { role = "master", address = ip }))]
  agent_data  = templatefile(local.cloud_init, merge(local.settings, { role = "agent", address = "" }))
}

resource "azurerm_network_interface" "master" {
  count               = 3
  name                = "${var.name}-m${count.index + 1}"
  resource_group_name = var.resource_group
  location            = var.location

  ip_configuration {
    name                          = "private"
    subnet_id                     = var.subnet_id
    private_ip_address_allocation = "Static"
    private_ip_address            = var.master_ips[count.index]
  }
}

resource "azurerm_linux_virtual_machine" "master" {
  count                 = 3
  name                  = "${var.name}-m${count.index + 1}"
  resource_group_name   = var.resource_group
  location              = var.location
  zone                  = count.index + 1
  size                  = var.master_type
  admin_username        = "azureuser"
  network_interface_ids = [azurerm_network_interface_security_group_association.master[count.index].network_interface_id]
  custom_data           = base64encode(local.master_data[count.index])

  admin_ssh_key {
    username   = "azureuser"
    public_key = var.ssh_public_key
  }

  identity {
    type         = "UserAssigned"
    identity_ids = [azurerm_user_assigned_identity.role["master"].id]
  }

  os_disk {
    caching              = "ReadOnly"
    storage_account_type = "Premium_LRS"
    disk_size_gb         = var.disk_gb
  }

  source_image_reference {
    publisher = var.image.publisher
    offer     = var.image.offer
    sku       = var.image.sku
    version   = "latest"
  }

  # A new image or package must not replace all masters at once.
  lifecycle {
    ignore_changes = [source_image_reference, custom_data]
  }
}

resource "azurerm_linux_virtual_machine_scale_set" "agents" {
  name                = "${var.name}-agents"
  resource_group_name = var.resource_group
  location            = var.location
  zones               = ["1", "2", "3"]
  sku                 = var.agent_type
  instances           = var.agent_count
  overprovision       = false
  admin_username      = "azureuser"
  custom_data         = base64encode(local.agent_data)

  admin_ssh_key {
    username   = "azureuser"
    public_key = var.ssh_public_key
  }

  identity {
    type         = "UserAssigned"
    identity_ids = [azurerm_user_assigned_identity.role["agent"].id]
  }

  os_disk {
    caching              = "ReadOnly"
    storage_account_type = "Premium_LRS"
    disk_size_gb         = var.disk_gb
  }

  source_image_reference {
    publisher = var.image.publisher
    offer     = var.image.offer
    sku       = var.image.sku
    version   = "latest"
  }

  network_interface {
    name                      = "private"
    primary                   = true
    network_security_group_id = azurerm_network_security_group.role["agent"].id

    ip_configuration {
      name                           = "private"
      primary                        = true
      subnet_id                      = var.subnet_id
      application_security_group_ids = [azurerm_application_security_group.agents.id]
    }
  }
}
