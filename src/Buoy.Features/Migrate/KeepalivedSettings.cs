using Buoy.Control;
using Buoy.Features.Alerts.Planning;

namespace Buoy.Features.Migrate;

/// <summary>
/// The lines of keepalived.conf that need no conversion, and so do not make <c>buoy migrate</c> exit with a failure
/// status.
/// </summary>
internal static class KeepalivedSettings
{
    /// <summary>
    /// Settings of the VRRP protocol and of keepalived's process. The cluster's membership protocol and key replace
    /// them.
    /// </summary>
    private static readonly string[] Covered =
    [
        "virtual_router_id", "advert_int", "authentication", "version", "debug", "native_ipv6", "accept",
        "garp_lower_prio_delay", "garp_lower_prio_repeat", "router_id", "lvs_id", "enable_script_security",
        "script_user", "vrrp_version", "vrrp_skip_check_adv_addr", "vrrp_garp_interval", "vrrp_gna_interval",
        "vrrp_mcast_group4", "vrrp_mcast_group6", "vrrp_priority", "vrrp_no_swap", "max_auto_priority",
        "vrrp_garp_lower_prio_delay", "vrrp_garp_lower_prio_repeat", "skip_check_adv_addr", "check_unicast_src",
        "vrrp_check_unicast_src", "unicast_ttl", "vrrp_rt_priority", "checker_priority", "checker_no_swap",
        "process_names", "vrrp_iptables", "dynamic_interfaces", "lower_prio_no_advert", "higher_prio_send_advert",
        "vrrp_lower_prio_no_advert", "vrrp_higher_prio_send_advert", "promote_secondaries", "nat_mask",
    ];

    private static readonly string[] Lists =
        ["static_routes", "static_ipaddress", "static_rules", "virtual_routes", "virtual_rules", "track_file"];

    /// <summary>
    /// Returns true if the statement has no effect in this file, or the cluster does the same in its own way.
    /// </summary>
    public static bool IsHarmless(KeepalivedStatement s, KeepalivedStatement file)
    {
        bool isEmptyList = Lists.Contains(s.Name) && s.Inner.Count == 0;
        if (Covered.Contains(s.Name) || Remark(s) is not null || isEmptyList)
        {
            return true;
        }

        if (IsMail(s.Name))
        {
            return !SendsMail(file);
        }

        return s.Name.StartsWith("lvs_", StringComparison.Ordinal) && file.Find("virtual_server") is null;
    }

    /// <summary>Returns a note on a difference from keepalived that does not affect clients, or null.</summary>
    public static string? Remark(KeepalivedStatement s) => s.Name switch
    {
        "garp_master_delay" or "vrrp_garp_master_delay" =>
            "a new active node repeats its announcement for a second; garp_master_refresh goes on for ever",
        _ => null,
    };

    public static bool IsMail(string keyword) => keyword.StartsWith("smtp_", StringComparison.Ordinal)
        || keyword.StartsWith("notification_email", StringComparison.Ordinal);

    /// <summary>
    /// Returns a command for each address of a <c>notification_email</c> block that <c>buoy alert</c> accepts. An entry
    /// may have the form <c>Name &lt;ADDRESS&gt;</c>.
    /// </summary>
    public static List<string> AlertCommands(KeepalivedStatement block) =>
    [
        .. block.Inner.SelectMany(static entry => entry.Words).SelectMany(static word => word.Split(' ', '<', '>'))
            .Where(static word => word.Contains('@') && AlertTargets.Problem(RecipientKind.Mail, word) is null)
            .Distinct().Select(static address => $"buoy alert add mailto:{address.Replace("'", "\\'")}"),
    ];

    /// <summary>Instances send mail only with smtp_alert. Checks of real servers do by default.</summary>
    private static bool SendsMail(KeepalivedStatement file) => file.All().Any(static s => s.Name == "smtp_server")
        && file.All().Any(static s => s.Name == "real_server"
            || (s.Name is "smtp_alert" or "smtp_alert_vrrp" && s.Value is not ("no" or "off" or "false")));
}
