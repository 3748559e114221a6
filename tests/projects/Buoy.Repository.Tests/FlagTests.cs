using System.Reflection;

namespace Buoy.Repository.Tests;

/// <summary>
/// Two people who each add a flag take the same bit, and a merge sees no conflict: the one then answers for the other.
/// </summary>
public sealed class FlagTests
{
    /// <summary>Which of the two a bit means says the frame's type (RFC 9113, 6).</summary>
    private const string Shared = "Buoy.Http.Http2.FrameFlags";

    [Fact]
    public void Flags_OfAnEnum_HaveBitsOfTheirOwn()
    {
        var enums = Directory.GetDirectories(Path.Combine(RoomTests.Root(), "src"))
            .SelectMany(room => Assembly.Load(AssemblyOf(Path.GetFileName(room))).GetTypes())
            .Where(t => t.IsEnum && t.FullName != Shared && t.IsDefined(typeof(FlagsAttribute))).ToList();
        Assert.NotEmpty(enums);
        Assert.Empty(enums.SelectMany(t => t.GetFields(BindingFlags.Public | BindingFlags.Static)
            .GroupBy(f => f.GetRawConstantValue()).Where(g => g.Count() > 1)
            .Select(g => $"{t.FullName}: {string.Join(" = ", g.Select(f => f.Name))}")));
    }

    /// <summary>The program's own is called as it is.</summary>
    private static string AssemblyOf(string room) => room == "Buoy" ? "buoy" : room;
}
