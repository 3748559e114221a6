using Buoy.Control;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Status;

/// <summary>
/// Lists configuration changes that lost a conflict when separated nodes rejoined. They are printed until they are
/// dismissed.
/// </summary>
public static class ConflictSection
{
    private const int MaxLines = 10;

    public static void Print(TextWriter o, MembershipReport? daemon)
    {
        if (daemon?.Conflicts is not { Count: > 0 } conflicts)
        {
            return;
        }

        o.Write("\nConfiguration Conflicts:\n");
        conflicts.Take(MaxLines).ToList().ForEach(c => o.Write($"  * {SharingFindings.Conflict(c)}\n"));
        o.Write((conflicts.Count > MaxLines ? $"  * and {conflicts.Count - MaxLines} more\n" : "")
            + $"  {SharingFindings.ConflictAdvice}\n");
    }
}
