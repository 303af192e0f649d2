# Imports the two disks as images.

data "google_project" "this" {}

resource "google_storage_bucket" "disks" {
  name                        = "${var.name}-disks-${data.google_project.this.number}"
  location                    = values(local.regions)[0]
  uniform_bucket_level_access = true
  public_access_prevention    = "enforced"
  lifecycle {
    ignore_changes = [location]
  }
}

resource "google_storage_bucket_object" "disk" {
  for_each = toset(["vault", "data"])
  bucket   = google_storage_bucket.disks.name
  name     = "${each.key}-${local.build}.tar.gz"
  source   = "${var.image_folder}/${each.key}.tar.gz"
}

resource "google_compute_image" "disk" {
  for_each = toset(["vault", "data"])
  name     = "${var.name}-${each.key}-${local.build}"
  raw_disk {
    source = "https://storage.googleapis.com/${google_storage_bucket.disks.name}/${google_storage_bucket_object.disk[each.key].name}"
  }
  dynamic "guest_os_features" {
    for_each = ["UEFI_COMPATIBLE", "GVNIC", "SEV_CAPABLE", "SEV_LIVE_MIGRATABLE_V2", "SEV_SNP_CAPABLE", "TDX_CAPABLE"]
    content {
      type = guest_os_features.value
    }
  }
}
