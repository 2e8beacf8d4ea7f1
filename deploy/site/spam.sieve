# The user's script does not run for spam, so it is not forwarded or answered.
require ["fileinto", "mailbox", "special-use"];

if header :is "X-Spam" "Yes" {
	fileinto :specialuse "\\Junk" :create "Junk";
}
