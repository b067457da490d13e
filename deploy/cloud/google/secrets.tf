# The first master stores the values, so they are not in Terraform's state.
resource "google_secret_manager_secret" "token" {
  for_each  = toset(["admin", "master", "agent"])
  secret_id = "${var.name}-${each.key}-token"

  replication {
    auto {}
  }
}

resource "google_service_account" "role" {
  for_each   = local.roles
  account_id = "${var.name}-${each.key}"
}

resource "google_secret_manager_secret_iam_member" "masters" {
  for_each = {
    for pair in setproduct(["admin", "master", "agent"], ["secretAccessor", "secretVersionAdder"]) : join(" ", pair) => pair
  }
  secret_id = google_secret_manager_secret.token[each.value[0]].id
  role      = "roles/secretmanager.${each.value[1]}"
  member    = google_service_account.role["master"].member
}

resource "google_secret_manager_secret_iam_member" "agents" {
  secret_id = google_secret_manager_secret.token["agent"].id
  role      = "roles/secretmanager.secretAccessor"
  member    = google_service_account.role["agent"].member
}
