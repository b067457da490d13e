# The first master stores the values, so they are not in Terraform's state.
resource "aws_secretsmanager_secret" "token" {
  for_each    = toset(["admin", "master", "agent"])
  name_prefix = "${var.name}-${each.key}-token-"
}

resource "aws_iam_role" "role" {
  for_each    = local.roles
  name_prefix = "${var.name}-${each.key}-"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "tokens" {
  for_each = local.roles
  role     = aws_iam_role.role[each.key].id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect = "Allow"
      Action = concat(
        ["secretsmanager:GetSecretValue", "secretsmanager:ListSecretVersionIds"],
        each.key == "master" ? ["secretsmanager:PutSecretValue"] : [],
      )
      Resource = [for name, secret in aws_secretsmanager_secret.token : secret.arn if each.key == "master" || name == "agent"]
    }]
  })
}

resource "aws_iam_instance_profile" "role" {
  for_each    = local.roles
  name_prefix = "${var.name}-${each.key}-"
  role        = aws_iam_role.role[each.key].name
}
