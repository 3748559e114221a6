using Buoy.Cluster.Storage;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Tests;

public sealed class ParameterFileTests : IDisposable
{
    private const string Format1 = """{"Format":1,"Sets":[{"Resource":{"Id":"fs","LongId":null,"Class":"ocf","""
        + "\"Provider\":\"p\",\"Type\":\"T\"},\"Parameters\":{\"dir\":\"/old\"},\"StopFailed\":true}]}";

    private readonly string _run = Directory.CreateTempSubdirectory("run").FullName;

    public void Dispose() => Directory.Delete(_run, recursive: true);

    [Fact]
    public void Format1_OpensBesideADamagedFile_AndIsStoredForRootOnly()
    {
        List<string> warnings = [];
        var files = new ParameterFiles(_run, warnings.Add);
        string path = Path.Combine(Directory.CreateDirectory($"{_run}/parameters").FullName, "fs.json");
        File.WriteAllText(path, Format1);
        File.WriteAllText($"{_run}/parameters/cut.json", """{"Format":1}""");
        var sets = files.Load();
        Assert.Contains("cut.json", Assert.Single(warnings));
        files.Store("fs", []);
        Assert.Empty(files.Load());
        files.Store("fs", sets);
        Assert.Equal((Format1, AtomicFile.OwnerOnly), (File.ReadAllText(path), File.GetUnixFileMode(path)));
    }
}
