using Buoy.Balancer.Trials;
using Buoy.Control;

namespace Buoy.Features.Apply.Trials;

/// <summary>Says how the settings that no replay shows differ between the served and the new files. It is pure.
/// </summary>
internal static class SettingComparison
{
    private const int MaxChanges = 50, MaxPlaces = 3, MaxLength = 120;
    private const string Unset = "none";

    /// <summary>The suspect ones come first. A change in the defaults is named once, for all its places.</summary>
    public static List<SettingChange> Of(IEnumerable<UnseenSetting> before, IEnumerable<UnseenSetting> after)
    {
        var served = before.DistinctBy(KeyOf).ToDictionary(KeyOf);
        var next = after.DistinctBy(KeyOf).ToDictionary(KeyOf);
        var changes =
            from key in next.Keys.Union(served.Keys)
            let was = served.GetValueOrDefault(key)
            let now = next.GetValueOrDefault(key)
            where (was?.Value ?? Unset) != (now?.Value ?? Unset) && key.Name != ""

            // Of a section or a server that comes or goes, only its clients' share and a likely slip are news.
            let staysThere = served.ContainsKey((key.Place, "")) && next.ContainsKey((key.Place, ""))
            where staysThere || key.Name == UnseenSetting.Share || now is { IsSuspect: true }
            let isSuspect = now is { IsSuspect: true }
            group key.Place by (key.Name, Was: was?.Value ?? Unset, Now: now?.Value ?? Unset, IsSuspect: isSuspect);
        return
        [
            .. changes.OrderByDescending(static same => same.Key.IsSuspect).Take(MaxChanges).Select(static same =>
                new SettingChange(same.Key.Name, Printable(same.Key.Was), Printable(same.Key.Now),
                    [.. same.Take(MaxPlaces).Select(Printable)], same.Count(), same.Key.IsSuspect)),
        ];
    }

    private static (string Place, string Name) KeyOf(UnseenSetting setting) => (setting.Place, setting.Name);

    private static string Printable(string bytes) => PrintableText.OfBytes(bytes, MaxLength);
}
