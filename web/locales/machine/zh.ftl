# Health checks of the computer

health-tools-tested = { $tools }。节点已成功编码测试帧，并在 Deno 中运行了脚本。
health-tools-fault = 工具无法运行：{ $why }。
health-tools-repair = 节点会自动重新安装损坏的工具。如果问题仍然存在，请检查服务的限制并查看日志。
health-tools-restart = 请排除原因后重启节点。
health-search = 搜索
health-search-failed = 无法更新搜索索引，部分视频搜索不到（{ $why }）。
health-search-do = 请检查磁盘，然后停止节点，删除数据文件夹中的“search”文件夹，再启动节点。
health-permissions = 文件权限
health-permissions-open = 这台电脑的所有用户都能读取数据文件夹中的机密文件 { $name }。
health-permissions-do = 请对数据文件夹执行“chmod 700”。如果是 exFAT 或 NTFS，请用 umask=077 和运行节点的用户的 uid 挂载磁盘。

# Faults of the tools

reason-tools-no-retry = 请排除原因后重启节点。
reason-tools-noexec = 工具文件夹所在的磁盘不允许运行程序（noexec），请用 --tools-dir 指定其他磁盘上的文件夹
reason-tools-read-only = 工具文件夹是只读的或属于其他用户，请用 --tools-dir 指定其他文件夹
reason-tools-file-system = 工具文件夹所在的文件系统无法存放工具，请用 --tools-dir 指定其他磁盘上的文件夹
reason-tools-pip = 无法安装 pip：{ $why }
reason-tools-pip-missing = 缺少 pip，Python 无法安装软件包。在 Debian 上请运行 `apt install python3-venv`
reason-tools-filtered = { $name } 被服务的系统调用过滤器终止（SIGSYS），请在 systemd 单元中添加 SystemCallErrorNumber=EPERM
reason-tools-processor = 此处理器缺少 { $name } 所需的指令（SIGILL）。在虚拟机中，请将处理器类型设为 `host`
reason-tools-overloaded = { $name } 未能完成测试，电脑可能负载过高或内存不足
reason-tools-broken = { $name } 未通过测试：{ $why }
reason-tools-no-frame = 没有生成测试帧
