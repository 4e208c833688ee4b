package model

import "regexp"

// secretCommand matches the command in a message about a missing Secret. Messages that quote several
// units separate them with semicolons.
var secretCommand = regexp.MustCompile(`kubectl [^;]*create secret [^;]*`)

// CutSecretCommand cuts a message around the first kubectl command that creates a Secret. Users
// paste that command, so it must not be shortened or wrapped. Without one, before is the message.
func CutSecretCommand(message string) (before, command, after string) {
	at := secretCommand.FindStringIndex(message)
	if at == nil {
		return message, "", ""
	}
	return message[:at[0]], message[at[0]:at[1]], message[at[1]:]
}

// LacksSecret reports whether a message blames a Secret, and says how to create it.
func LacksSecret(message string) bool { return secretCommand.MatchString(message) }
