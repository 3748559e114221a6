using Buoy.Cib;

namespace Buoy.Service;

/// <summary>What the failure of a check means. No kind starts a move, but one can prevent a failback.</summary>
public enum CheckKind
{
    /// <summary>The node cannot serve clients.</summary>
    Service,

    /// <summary>
    /// The active node cannot serve clients. On a passive node the failure is normal, as for a database replica.
    /// </summary>
    Role,

    /// <summary>The node can still serve clients. An example is a check for a maintenance file.</summary>
    Preference,
}

/// <summary>Reads and writes a <see cref="CheckKind"/> in the CIB.</summary>
public static class CheckKinds
{
    public const string Attribute = "check-kind", Expected = "service, role or preference";

    public static CheckKind? Parse(string? text) => text?.ToLowerInvariant() switch
    {
        "service" => CheckKind.Service,
        "role" => CheckKind.Role,
        "preference" => CheckKind.Preference,
        _ => null,
    };

    public static string Name(CheckKind kind) => kind.ToString().ToLowerInvariant();

    /// <summary>
    /// Returns the kind set by <c>check-kind</c> or <c>service-of</c>, or null if neither is set. If they disagree,
    /// <c>service-of</c> wins, because the daemon acts on it.
    /// </summary>
    public static CheckKind? Declared(CibResources resources, CibPrimitive check)
    {
        string? mark = check.Meta(ServiceChecks.MetaAttribute);
        var kind = Parse(check.Meta(Attribute));
        if (ServiceChecks.NamesIn(mark).Any(id => ServiceChecks.AddressesIn(resources, id).Any()))
        {
            return CheckKind.Service;
        }

        if (mark == ServiceChecks.None && kind != CheckKind.Role)
        {
            return CheckKind.Preference;
        }

        return kind;
    }
}
