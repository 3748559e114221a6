using Buoy.Linux.Files;

namespace Buoy.Linux.Tests;

public sealed class LoadedVariablesTests
{
    [Fact]
    public void List_OfFormat2_OpensWholeAndGainsVariables()
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, "7 /a\0#9 /a\0");
        var list = FileList.Read(file)!;
        Assert.Empty(list.Variables);

        Assert.Equal(
            "secret", ReferencedFiles.Record(list, null, static () => ReferencedFiles.Variable("KEY", "secret")));
        list.Write(file);
        Assert.Matches(@"^7 /a\0#9 /a\0\$\d+ KEY\0$", File.ReadAllText(file));
        Assert.Equal(list.Variables, FileList.Read(file)!.Variables);
        File.Delete(file);
    }

    [Fact]
    public void Digests_OfSimilarValues_Differ()
    {
        string?[] values = [null, "", "ab", "ba", .. Enumerable.Range(0, 256).Select(static n => $"10.0.0.{n}")];
        Assert.Distinct(values.Select(FileList.DigestOfValue));
    }
}
