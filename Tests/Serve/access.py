"""Signs in to a shop's cockpit, and checks who gets which access."""

from served_shop import Shop, expect, expect_words

PASSWORD = "a long password"
ROLES = {"viewer": "look", "editor": "work", "manager": "manage"}


def set_password(shop: Shop, arguments: str, status: int = 0) -> str:
    (shop.folder / "password").write_text(PASSWORD + "\n")
    return shop.rfmd(f"cockpit user {arguments} < {shop.folder}/password", status)


def test_a_new_password_keeps_the_role(shop: Shop) -> None:
    shop.start()
    for role, verb in ROLES.items():
        outputs = [set_password(shop, f"bo --role {role}"), set_password(shop, "bo")]
        expect_words(shop.rfmd("cockpit user"), f"bo {verb}")
        for output in outputs:
            expect_words(output, f"The role is {role}.")
    expect_words(set_password(shop, "mei"), "The role is editor.")


def test_a_new_password_changes_no_restored_role(shop: Shop) -> None:
    shop.start()
    for role in ROLES:
        set_password(shop, f"{role} --role {role}")
    shop.stop()
    users = next(shop.data.rglob("people"))
    users.write_text(users.read_text().replace("\n", "\tunconfirmed\n"))
    shop.start()
    set_password(shop, "viewer")
    set_password(shop, "editor")
    expect_words(set_password(shop, "manager", status=1), "--role")
    expect_words(shop.rfmd("cockpit user"), "editor work manager manage unconfirmed viewer look")
    expect_words(shop.rfmd("cockpit user manager --confirm"), "The role is manager.")
