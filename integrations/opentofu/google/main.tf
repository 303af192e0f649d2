# Vaults on confidential VMs of Compute Engine. See docs/guides/cloud.md.

terraform {
  required_version = ">= 1.9"
  required_providers {
    google = { source = "hashicorp/google", version = "~> 7.33" }
  }
}

variable "network" {
  description = "The id of the VPC network that has the subnets."
  type        = string
}

variable "technology" {
  description = "SEV, SEV_SNP or TDX. Only SEV machines keep running during their host's maintenance."
  type        = string
  default     = "SEV"
  validation {
    condition     = contains(["SEV", "SEV_SNP", "TDX"], var.technology)
    error_message = "Use SEV, SEV_SNP or TDX."
  }
}

variable "machine_type" {
  description = "The default is n2d-standard-2, or c3-standard-4 for TDX."
  type        = string
  default     = null
}

locals {
  provider     = "google"
  machine_type = coalesce(var.machine_type, var.technology == "TDX" ? "c3-standard-4" : "n2d-standard-2")
  is_n2d       = startswith(local.machine_type, "n2d-")
  regions      = { for name, vault in var.vaults : name => replace(vault.zone, "/-[a-z]$/", "") }
  boot_gib     = 10 # TDX measures the partition table, so every boot disk must have one size
  addresses    = { for name, address in google_compute_address.vault : name => address.address }
  machines = { for name, machine in google_compute_instance.vault : name => {
    id       = machine.name
    identity = "${machine.project}/${machine.instance_id}"
    project  = machine.project
    image    = google_compute_image.disk["vault"].name
    boot_gib = tostring(local.boot_gib)
  } }
}

resource "google_compute_address" "vault" {
  for_each = var.vaults
  name     = "${var.name}-${each.key}"
  region   = local.regions[each.key]
}

resource "google_compute_firewall" "vault" {
  name          = "${var.name}-vaults"
  network       = var.network
  source_ranges = local.sources
  target_tags   = ["${var.name}-vault"]
  allow {
    protocol = "tcp"
    ports    = [local.port]
  }
}

resource "google_compute_disk" "data" {
  for_each = var.vaults
  name     = "${var.name}-${each.key}-data"
  zone     = each.value.zone
  type     = "pd-balanced"
  size     = var.data_gib
  image    = google_compute_image.disk["data"].name
  lifecycle {
    prevent_destroy = true
    ignore_changes  = [image, size]
  }
}

resource "google_compute_instance" "vault" {
  for_each            = var.vaults
  name                = "${var.name}-${each.key}"
  zone                = each.value.zone
  machine_type        = local.machine_type
  min_cpu_platform    = local.is_n2d ? "AMD Milan" : null
  tags                = ["${var.name}-vault"]
  metadata            = { pleiad-conf = var.settings }
  deletion_protection = var.deletion_protection
  boot_disk {
    initialize_params {
      image = google_compute_image.disk["vault"].name
      type  = "pd-balanced"
      size  = local.boot_gib
    }
  }
  attached_disk {
    source = google_compute_disk.data[each.key].id
  }
  network_interface {
    subnetwork = each.value.subnet
    nic_type   = "GVNIC"
    access_config {
      nat_ip = local.addresses[each.key]
    }
  }
  confidential_instance_config {
    confidential_instance_type = var.technology
  }
  shielded_instance_config {
    enable_vtpm                 = true
    enable_secure_boot          = false
    enable_integrity_monitoring = false
  }
  scheduling {
    automatic_restart   = true
    on_host_maintenance = var.technology == "SEV" && local.is_n2d ? "MIGRATE" : "TERMINATE"
  }
  # A new instance has a new TPM, which cannot open the vault.
  lifecycle {
    prevent_destroy = true
    ignore_changes  = [boot_disk]
  }
}
