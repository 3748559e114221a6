using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>Changes that lost when the nodes met again. Printed until they are dismissed.</summary>
public static class ConflictSection
{
    public const string Advice = "crm cluster conflicts shows them; crm cluster conflicts dismiss ID|all removes them";
    private const int MostLines = 10;

    public static void Print(TextWriter o, ICibSource source, ControlConnection connection) =>
        Print(o, ProtectionSection.Ask(source, connection));

    public static void Print(TextWriter o, MembershipReport? daemon)
    {
        if (daemon?.Conflicts is not { Count: > 0 } conflicts)
        {
            return;
        }

        o.Write("\nConfiguration Conflicts:\n");
        conflicts.Take(MostLines).ToList().ForEach(c => o.Write($"  * {Line(c)}\n"));
        o.Write((conflicts.Count > MostLines ? $"  * and {conflicts.Count - MostLines} more\n" : "") + $"  {Advice}\n");
    }

    public static string Line(ConflictReport c) => string.Create(CultureInfo.InvariantCulture,
        $"{c.Id}: {c.Subject}: the {(c.IsDeletion ? "deletion" : "change")} by {c.User} on {c.Node} at "
        + $"{CibTime.FromUnix(c.At).ToLocalTime():yyyy-MM-dd HH:mm:ss} is not in effect");
}
