# The vaults reach each other at their public addresses, so these networks are not connected.

locals {
  network = "10.84.0.0/16"
}

resource "aws_vpc" "vaults" {
  cidr_block = local.network
  tags       = { Name = "pleiad" }
}

resource "aws_subnet" "vaults" {
  for_each          = toset(values(var.zones.aws))
  vpc_id            = aws_vpc.vaults.id
  availability_zone = "${var.regions.aws}${each.key}"
  cidr_block        = cidrsubnet(local.network, 8, parseint(each.key, 36))
}

resource "aws_internet_gateway" "vaults" {
  vpc_id = aws_vpc.vaults.id
}

resource "aws_route" "internet" {
  route_table_id         = aws_vpc.vaults.main_route_table_id
  destination_cidr_block = "0.0.0.0/0"
  gateway_id             = aws_internet_gateway.vaults.id
}

resource "google_compute_network" "vaults" {
  name                    = "pleiad"
  auto_create_subnetworks = false
}

resource "google_compute_subnetwork" "vaults" {
  name          = "pleiad"
  network       = google_compute_network.vaults.id
  region        = var.regions.google
  ip_cidr_range = local.network
}

resource "azurerm_resource_group" "vaults" {
  name     = "pleiad"
  location = var.regions.azure
}

resource "azurerm_virtual_network" "vaults" {
  name                = "pleiad"
  resource_group_name = azurerm_resource_group.vaults.name
  location            = var.regions.azure
  address_space       = [local.network]
}

resource "azurerm_subnet" "vaults" {
  name                 = "vaults"
  resource_group_name  = azurerm_resource_group.vaults.name
  virtual_network_name = azurerm_virtual_network.vaults.name
  address_prefixes     = [local.network]
}
