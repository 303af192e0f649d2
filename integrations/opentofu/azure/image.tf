# Uploads the two disks. A confidential VM can boot a custom disk only from a gallery.

data "azurerm_client_config" "this" {}

resource "azurerm_storage_account" "disks" {
  name                            = "pleiad${substr(sha256("${data.azurerm_client_config.this.subscription_id}/${var.resource_group}/${var.name}"), 0, 18)}"
  resource_group_name             = var.resource_group
  location                        = var.location
  account_tier                    = "Standard"
  account_replication_type        = "LRS"
  allow_nested_items_to_be_public = false
}

resource "azurerm_storage_container" "disks" {
  name               = "disks"
  storage_account_id = azurerm_storage_account.disks.id
}

resource "azurerm_storage_blob" "disk" {
  for_each               = toset(["vault", "data"])
  name                   = "${each.key}-${local.build}.vhd"
  storage_account_name   = azurerm_storage_account.disks.name
  storage_container_name = azurerm_storage_container.disks.name
  type                   = "Page"
  source                 = "${var.image_folder}/${each.key}.vhd"
}

resource "azurerm_shared_image_gallery" "vault" {
  name                = "${replace(var.name, "-", "_")}_images"
  resource_group_name = var.resource_group
  location            = var.location
}

resource "azurerm_shared_image" "vault" {
  name                              = "vault"
  gallery_name                      = azurerm_shared_image_gallery.vault.name
  resource_group_name               = var.resource_group
  location                          = var.location
  os_type                           = "Linux"
  hyper_v_generation                = "V2"
  confidential_vm_supported         = true
  disk_controller_type_nvme_enabled = true
  identifier {
    publisher = "pleiad"
    offer     = "pleiad"
    sku       = "vault"
  }
}

resource "azurerm_shared_image_version" "vault" {
  # A version must be three numbers, so it spells the image's digest.
  name                = "1.${parseint(substr(local.build, 0, 7), 16)}.${parseint(substr(local.build, 7, 7), 16)}"
  gallery_name        = azurerm_shared_image_gallery.vault.name
  image_name          = azurerm_shared_image.vault.name
  resource_group_name = var.resource_group
  location            = var.location
  blob_uri            = azurerm_storage_blob.disk["vault"].url
  storage_account_id  = azurerm_storage_account.disks.id
  target_region {
    name                   = var.location
    regional_replica_count = 1
  }
}
