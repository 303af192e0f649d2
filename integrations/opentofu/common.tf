# The inputs and outputs that the three modules share. Each has a link to this file, and defines the local values
# `provider`, `addresses` and `machines`.

variable "name" {
  description = "The prefix of the names of all resources."
  type        = string
  default     = "pleiad"
  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{0,23}$", var.name))
    error_message = "Use at most 24 lower-case letters, digits and hyphens, and begin with a letter."
  }
}

variable "image_folder" {
  description = "The folder that packaging/build-image wrote. A new image is uploaded, but changes no existing machine."
  type        = string
  validation {
    condition     = fileexists("${var.image_folder}/vault.efi")
    error_message = "The folder has no vault.efi; give the --out folder of packaging/build-image."
  }
}

variable "settings" {
  description = "The text of vault.conf, which is not secret."
  type        = string
  validation {
    condition     = alltrue([for key in ["operator", "authority"] : can(regex("(?m)^\\W*${key}\\s*=\\s*[0-9a-fA-F]{64}\\s*$", replace(var.settings, "/#.*/", "")))])
    error_message = "The settings need the lines that `pleiad image settings` prints."
  }
  validation {
    condition = alltrue([for line in split("\n", replace(var.settings, "/#.*|\\x{FEFF}/", "")) : can(regex(
    "^\\s*((operator|authority|address|gateway|dns|mtu|log|log-port|metrics-from|workers|allowed-rate|rate|work-rate|advertise|label|registry)\\s*=.*)?$", line))])
    error_message = "Each line must be one of the settings of pleiad-image(1), as NAME = VALUE. Any other would halt the machines."
  }
  validation {
    condition     = !can(regex("(?m)^\\s*address\\s*=.*/", var.settings))
    error_message = "Remove `address` from the settings; each machine gets its own by DHCP."
  }
}

variable "vaults" {
  description = "The machines by name, each with its zone and the id of a subnet that reaches the internet."
  type        = map(object({ subnet = string, zone = string }))
  validation {
    condition     = length(var.vaults) > 0 && alltrue([for name in keys(var.vaults) : can(regex("^[a-z0-9-]{0,15}[a-z0-9]$", name))])
    error_message = "Name at least one vault, with at most 16 lower-case letters, digits and hyphens."
  }
}

variable "allowed_clients" {
  description = "The IPv4 networks of the administrators, custodians, agents and applications."
  type        = list(string)
  validation {
    condition     = length(var.allowed_clients) > 0 && alltrue([for network in var.allowed_clients : can(cidrnetmask(network))])
    error_message = "Give at least one IPv4 network with its prefix length, like 203.0.113.7/32."
  }
}

variable "peers" {
  description = "The IPv4 addresses of the constellation's vaults elsewhere."
  type        = list(string)
  default     = []
}

variable "data_gib" {
  description = "The size of a new machine's data disk. Enlarge an existing one with the provider's tools."
  type        = number
  default     = 32
}

variable "deletion_protection" {
  description = "Has the provider refuse to delete a machine, also after its module was renamed or removed."
  type        = bool
  default     = true
}

locals {
  port    = 8443
  build   = substr(filesha256("${var.image_folder}/vault.efi"), 0, 14)
  sources = distinct(concat(var.allowed_clients, formatlist("%s/32", concat(var.peers, values(local.addresses)))))
}

output "addresses" {
  description = "The fixed public address of each vault."
  value       = local.addresses
}

output "machines" {
  description = "For each vault: its `id` for the provider's tools, its `identity` for enrolment, and the newest `image`."
  value = { for name, machine in local.machines : name => merge(machine, {
    provider = local.provider
    address  = local.addresses[name]
    zone     = var.vaults[name].zone
  }) }
}

output "enrol" {
  description = "The command that enrols these machines."
  value = join(" ", concat(
    ["pleiad image enrol --image '${replace(abspath(var.image_folder), "'", "'\\''")}/vault.efi'"],
    [for machine in local.machines : "--${local.provider} ${machine.identity}"],
    values(local.addresses),
  ))
}
