<?php

/**
 * For Roundcube's plugin `password`: changes it as the account page does. That
 * takes no application password, which is all that webmail has of a user with
 * two-factor login.
 */
class rcube_murder_password
{
    public function save($current, $new, $user)
    {
        [$status, $body] = $this->call('sign-in', ['user' => $user, 'password' => $current]);
        if ($status === 403 || $status === 428) {
            return $this->refusal('With an application password or two-factor login, change it at https://'
                . getenv('MAIL_HOST') . '/account.');
        }
        if ($status !== 200) {
            return $status ? $this->refusal($body) : PASSWORD_CONNECT_ERROR;
        }
        $session = array_intersect_key(json_decode($body, true), ['user' => 1, 'session' => 1]);
        [$status, $body] = $this->call('password', $session + ['password' => $current, 'new_password' => $new]);
        $this->call('sign-out', $session);

        if ($status === 200) {
            return PASSWORD_SUCCESS;
        }
        // The answer may be lost although the password has changed.
        if ($status === 0 || $status >= 500) {
            [$status, $body] = $this->call('sign-in', ['user' => $user, 'password' => $new]);
            if ($status !== 200) {
                return $this->refusal('It may still change. If the old one stops working, use the new one.');
            }
            $this->call('sign-out', array_intersect_key(json_decode($body, true), $session));
            return PASSWORD_SUCCESS;
        }
        return $this->refusal($body);
    }

    private function call(string $action, array $input): array
    {
        return murder::http('POST', "/account/$action", ['json' => $input]);
    }

    private function refusal(string $why): array
    {
        return ['code' => PASSWORD_ERROR, 'message' => trim(strip_tags($why))];
    }
}
