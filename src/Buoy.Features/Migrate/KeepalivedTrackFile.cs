namespace Buoy.Features.Migrate;

/// <summary>A track_file as an instance, a sync group or a real server uses it.</summary>
/// <param name="Weight">The factor of the file's number. With 0, any other number than 0 is a fault.</param>
/// <param name="Initial">The value of init_file, which a missing file counts as.</param>
internal sealed record KeepalivedTrackFile(string Path, int Weight, bool IsReversed, int Initial)
{
    public int Factor => IsReversed ? -Weight : Weight;

    /// <summary>Returns null, and reports the line, if the file defines no such track_file.</summary>
    /// <param name="user">The line that names it.</param>
    /// <param name="ownWeight">The line with the user's own weight, or null for the definition's.</param>
    public static KeepalivedTrackFile? Find(
        KeepalivedStatement file, string name, KeepalivedStatement user, KeepalivedStatement? ownWeight)
    {
        var definition = file.Inner.Find(s => s.Name is "track_file" or "vrrp_track_file" && s.Value == name);
        if (definition?.Mark().Take("file") is not { Value.Length: > 0 } path)
        {
            user.Refuse("this file does not define what track_file names");
            return null;
        }

        var byDefault = definition.Take("weight");
        var given = ownWeight ?? byDefault;
        int weight = given?.Number(-int.MaxValue, int.MaxValue, given.After("weight")) ?? 1;
        var init = definition.Take("init_file");
        if (init is { Words: [.., "overwrite"] })
        {
            init.Refuse("nothing overwrites the file at the start");
        }

        int initial = init is { Value: not ("" or "overwrite") } ? init.Number(-int.MaxValue, int.MaxValue) : 0;
        return new(path.Value, weight, given?.Words.Contains("reverse") == true, initial);
    }
}
