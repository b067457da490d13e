# Extends the file `primes` to all primes up to `limit`, and returns how many there are as the task's value.
BEGIN {
  while ((getline line < "primes") > 0) prime[++count] = line + 0
  close("primes")
  for (n = count ? prime[count] + 1 : 2; n <= limit; n++) {
    for (i = 1; i <= count && prime[i] * prime[i] <= n && n % prime[i]; i++) continue
    if (i > count || prime[i] * prime[i] > n) {
      prime[++count] = n
      print n >> "primes"
    }
  }
  printf "%d", count > ENVIRON["TEPUI_RESULT"]
}
