variable "region" {
  description = "The region."
  type        = string
}

variable "zones" {
  description = "Three zones of the region."
  type        = list(string)

  validation {
    condition     = length(var.zones) == 3 && length(distinct(var.zones)) == 3
    error_message = "Give three different values."
  }
}

variable "network" {
  description = "The VPC network. Instances need a route to the package and to Secret Manager."
  type        = string
}

variable "subnetwork" {
  description = "The subnetwork that contains master_ips."
  type        = string
}

variable "image" {
  description = "An image with cloud-init. Google's Debian images lack it."
  type        = string
  default     = "ubuntu-os-cloud/ubuntu-2404-lts-amd64"
}

variable "name" {
  description = "The prefix of the names of all resources."
  type        = string
  default     = "tepui"

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,13}[a-z0-9]$", var.name))
    error_message = "Use 3 to 15 lower-case letters, digits and hyphens."
  }
}

variable "master_ips" {
  description = "Three free private addresses, one for the master of each zone."
  type        = list(string)

  validation {
    condition     = length(var.master_ips) == 3 && length(distinct(var.master_ips)) == 3
    error_message = "Give three different values."
  }
}

variable "package_url" {
  description = "Where instances download the Debian package."
  type        = string

  validation {
    condition     = can(regex("^https?://[^\\s\"]+$", var.package_url))
    error_message = "Give an HTTP or HTTPS URL."
  }
}

variable "package_sha256" {
  description = "The package's SHA-256."
  type        = string

  validation {
    condition     = can(regex("^[0-9a-f]{64}$", var.package_sha256))
    error_message = "Give the 64 digits that sha256sum prints."
  }
}

variable "client_cidrs" {
  description = "Networks that may reach the masters' APIs and the tasks' ports."
  type        = list(string)
  default     = []
}

variable "agent_count" {
  description = "The number of agents."
  type        = number
  default     = 3
}

variable "master_type" {
  description = "The instance type of masters."
  type        = string
  default     = "n2-standard-2"
}

variable "agent_type" {
  description = "The instance type of agents."
  type        = string
  default     = "n2-standard-4"
}

variable "disk_gb" {
  description = "The size of each instance's disk."
  type        = number
  default     = 100
}
