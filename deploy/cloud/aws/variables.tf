variable "vpc_id" {
  description = "The VPC. Instances need a route to the package and to Secrets Manager."
  type        = string
}

variable "subnet_ids" {
  description = "Three private subnets in different zones, in the order of master_ips."
  type        = list(string)

  validation {
    condition     = length(var.subnet_ids) == 3 && length(distinct(var.subnet_ids)) == 3
    error_message = "Give three different values."
  }
}

variable "image_id" {
  description = "An AMI of Debian 12 or later."
  type        = string
}

variable "key_name" {
  description = "A key pair for SSH."
  type        = string
  default     = null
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
  default     = "m7i.large"
}

variable "agent_type" {
  description = "The instance type of agents."
  type        = string
  default     = "m7i.xlarge"
}

variable "disk_gb" {
  description = "The size of each instance's disk."
  type        = number
  default     = 100
}
