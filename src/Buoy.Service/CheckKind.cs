using Buoy.Cib;

namespace Buoy.Service;

/// <summary>What the failure of a check means. No kind starts a move, but one can prevent a failback.</summary>
public enum CheckKind
{
    /// <summary>The node could not serve.</summary>
    Service,

    /// <summary>The same on the active node. On a standby it is normal, as for a database's replica.</summary>
    Role,

    /// <summary>The node can serve all the same, as with a maintenance file.</summary>
    Preference,
}

/// <summary>A <see cref="CheckKind"/> as the CIB has it.</summary>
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

    /// <summary>The daemon acts on service-of, so that wins where the two disagree. Null: neither is set.</summary>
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
